// A worker node of the lab: containerd, the kubelet and kube-proxy. It has the images, and no CNI plugin or configuration.

import { join } from "node:path";
import { IMAGE_NAME } from "#test/containerd/image.ts";
import { run } from "#test/kit/process.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { ROUTER, byFamily, ipv6Of, podRanges } from "./control-plane.ts";
import type { Machine } from "./machine.ts";

export type ProxyMode = "iptables" | "nftables";

/** containerd 2 migrates this form. The CNI folders are its defaults. */
const CONTAINERD = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${IMAGE_NAME}"
disable_apparmor = true
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = { BinaryName = "${join(import.meta.dirname, "runc.sh")}" }
`;

/** No cgroups, no eviction, and no check of who calls: the machine is shared, and its network is closed. */
const KUBELET = {
  apiVersion: "kubelet.config.k8s.io/v1beta1",
  kind: "KubeletConfiguration",
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: "AlwaysAllow" },
  cgroupsPerQOS: false,
  enforceNodeAllocatable: [],
  evictionHard: { "memory.available": "1Mi" },
  failCgroupV1: false,
  failSwapOn: false,
  imageGCHighThresholdPercent: 100,
  localStorageCapacityIsolation: false,
  nodeStatusUpdateFrequency: "2s",
  oomScoreAdj: 0,
  resolvConf: "",
};

export async function plugIn(
  machine: Machine,
  control: Machine,
  address: string,
  hasIpv6: boolean,
): Promise<void> {
  const port = `port${machine.pid}`;
  const mac = `02:00:00:00:00:${address.split(".").at(-1)}`;
  const link = `link add ${port} netns ${control.pid} type veth peer eth0 address ${mac} netns ${machine.pid}`;
  await run(["ip", ...link.split(" ")]);
  const router = address.replace(/\d+$/, "1");
  await control.sh(
    router === ROUTER
      ? `ip link set ${port} master lan up`
      : `ip address add ${router}/24 dev ${port}; ip link set ${port} up`,
  );
  await machine.sh(
    `ip link set eth0 up; ip address add ${address}/24 dev eth0; ip route add default via ${router}`,
  );
  if (!hasIpv6) return;
  if (router !== ROUTER) await control.sh(`ip address add ${ipv6Of(router)}/64 dev ${port} nodad`);
  await machine.sh(
    `ip address add ${ipv6Of(address)}/64 dev eth0 nodad; ip route add default via ${ipv6Of(router)}`,
  );
}

export async function startRuntime(machine: Machine): Promise<void> {
  await machine.sh("cat >/etc/containerd/config.toml", CONTAINERD);
  await machine.service("containerd", "containerd");
  await waitFor(async () => (await machine.trySh("ctr version")).code === 0, {
    what: "containerd",
  });
}

export async function startKubelet(
  machine: Machine,
  address: string,
  hasIpv6: boolean,
): Promise<void> {
  await machine.sh("cat >/etc/kubelet.json", JSON.stringify(KUBELET));
  await machine.service(
    "kubelet",
    `kubelet --kubeconfig=kubeconfig --config=/etc/kubelet.json --node-ip=${byFamily(hasIpv6, address)}`,
  );
}

export const startProxy = (machine: Machine, mode: ProxyMode, hasIpv6: boolean): Promise<void> =>
  machine.service(
    "proxy",
    `kube-proxy --kubeconfig=kubeconfig --proxy-mode=${mode} --cluster-cidr=${podRanges(hasIpv6)} \
      --oom-score-adj=0 --conntrack-max-per-core=0`,
  );
