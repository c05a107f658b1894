// The lab's control plane. Its machine is also the nodes' switch and router, and has no route to any pod.

import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ROUTER_MAC } from "#test/kit/namespaces.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import type { Machine } from "./machine.ts";

export const ROUTER = "192.0.2.1";
/** The IPv6 address of the machine with this IPv4 address. */
export const ipv6Of = (address: string): string =>
  address.replace("192.0.2.", "2001:db8::").replace("198.51.100.", "2001:db8:1::");
/** A flag's value for the cluster's families. A dual-stack lab has IPv6 first. */
export const byFamily = (hasIpv6: boolean, ipv4: string, ipv6 = ipv6Of(ipv4)): string =>
  hasIpv6 ? `${ipv6},${ipv4}` : ipv4;
export const podRanges = (hasIpv6: boolean): string =>
  byFamily(hasIpv6, "10.88.0.0/16", "fd00:88::/56");
const CONTROLLERS =
  "daemonset,endpointslice,garbagecollector,nodeipam,nodelifecycle,root-ca-cert-publisher,serviceaccount";

export async function startControlPlane(
  machine: Machine,
  lab: string,
  hasIpv6: boolean,
): Promise<void> {
  await machine.sh(`
    ip link add lan address ${ROUTER_MAC} up type bridge; ip address add ${ROUTER}/24 dev lan
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=lab -keyout key.pem -out cert.pem \
      -addext subjectAltName=IP:${ROUTER},IP:10.96.0.1,IP:fd00:96::1`);
  if (hasIpv6) await machine.sh(`ip address add ${ipv6Of(ROUTER)}/64 dev lan nodad`);
  const services = byFamily(hasIpv6, "10.96.0.0/24", "fd00:96::/112");
  const advertised = hasIpv6 ? ipv6Of(ROUTER) : ROUTER;
  const token = randomUUID();
  await writeFile(join(lab, "tokens.csv"), `${token},admin,admin,system:masters\n`);
  const cluster = { server: `https://${ROUTER}:6443`, "certificate-authority": "cert.pem" };
  await writeFile(
    join(lab, "kubeconfig"),
    JSON.stringify({
      "current-context": "lab",
      clusters: [{ name: "lab", cluster }],
      users: [{ name: "lab", user: { token } }],
      contexts: [{ name: "lab", context: { cluster: "lab", user: "lab" } }],
    }),
  );
  await machine.service("etcd", "etcd --data-dir /var/lib/lab-etcd");
  await machine.service(
    "api-server",
    `kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=${advertised} \
      --tls-cert-file=cert.pem --tls-private-key-file=key.pem --token-auth-file=tokens.csv \
      --authorization-mode=RBAC --allow-privileged --service-cluster-ip-range=${services} \
      --service-account-issuer=lab --service-account-key-file=cert.pem \
      --service-account-signing-key-file=key.pem --kubelet-preferred-address-types=InternalIP`,
  );
  const works = (script: string) =>
    waitFor(async () => (await machine.trySh(script)).code === 0, { what: script });
  await works(`curl -sf --cacert cert.pem ${cluster.server}/readyz`);
  const client = "--kubeconfig=kubeconfig --leader-elect=false --secure-port=0";
  await machine.service(
    "controllers",
    `kube-controller-manager ${client} --controllers=${CONTROLLERS} --root-ca-file=cert.pem \
      --allocate-node-cidrs --cluster-cidr=${podRanges(hasIpv6)} --node-monitor-grace-period=10m`,
  );
  await machine.service("scheduler", `kube-scheduler ${client}`);
}
