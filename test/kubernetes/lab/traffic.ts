// Pods, VMs and Services on both nodes of the lab. Each server answers with its name and the source address that it saw.

import { IMAGE_NAME } from "#test/containerd/image.ts";
import { ROUTER } from "./control-plane.ts";
import { ADDRESSES, type Lab, type NodeName } from "./lab.ts";

export const NODES = ["one", "two"] as const;
const NODE_PORTS = { one: 30_001, two: 30_002 };
const HOST_PORT = 8080;
/** The servers' port for IPv6, its hostPort, and each node's nodePort. */
export const IPV6_PORTS = { server: 86, host: 8086, one: 30_061, two: 30_062 } as const;

const server = (name: string, folder: string, flags = ""): string =>
  `busybox mkdir -p ${folder}/cgi-bin; cd ${folder}
  printf '#!/bin/sh\\necho; echo ${name} saw $REMOTE_ADDR\\n' >cgi-bin/who; busybox chmod +x cgi-bin/who
  busybox httpd -p [::]:${IPV6_PORTS.server} >/dev/null 2>&1
  exec busybox httpd ${flags} -p 0.0.0.0:80 >/dev/null 2>&1`;

export const podOn = (node: NodeName, name: string, ports: readonly object[] = []) => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name, labels: { name } },
  spec: {
    nodeName: node,
    terminationGracePeriodSeconds: 0,
    automountServiceAccountToken: false,
    dnsPolicy: "Default",
    containers: [
      {
        name,
        image: IMAGE_NAME,
        imagePullPolicy: "Never",
        command: ["sh", "-c", server(name, "/tmp", "-f")],
        ports,
      },
    ],
  },
});

/** Two pods on each node, and a Service in front of the first. */
export async function startPods(lab: Lab): Promise<void> {
  const service = (name: string, node: NodeName, port: object, families: object) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: `${name}-${node}` },
    spec: {
      type: "NodePort",
      externalTrafficPolicy: "Local",
      selector: { name: `web-${node}` },
      ports: [port],
      ...families,
    },
  });
  const items = NODES.flatMap((node) => [
    podOn(node, `web-${node}`, [
      { containerPort: 80, hostPort: HOST_PORT },
      { containerPort: IPV6_PORTS.server, hostPort: IPV6_PORTS.host },
    ]),
    podOn(node, `pod-${node}`),
    service("web", node, { port: 80, nodePort: NODE_PORTS[node] }, { ipFamilies: ["IPv4"] }),
    ...(lab.hasIpv6
      ? [service("web6", node, { port: IPV6_PORTS.server, nodePort: IPV6_PORTS[node] }, {})]
      : []),
  ]);
  await lab.kubectl("apply -f -", { apiVersion: "v1", kind: "List", items });
}

/** A namespace on a port of the bridge that asks by DHCP. Returns its address, or nothing without a lease. */
export async function startVm(lab: Lab, node: NodeName, name: string, tries = 60): Promise<string> {
  const mac = `52:54:00:${Buffer.from(name.slice(-3)).toString("hex").match(/../g)?.join(":")}`;
  const bound = `#!/bin/sh
    [ $1 != bound ] || { ip address add $ip/$mask dev eth0; ip route add default via $router; echo $ip; }`;
  const ip = await lab.node(node).sh(
    `cat >/run/${name}.sh; chmod +x /run/${name}.sh; ip netns add ${name}
    ip link add ${name} up master cni0 type veth peer eth0 address ${mac} netns ${name}
    ip -n ${name} link set eth0 up
    ip netns exec ${name} busybox udhcpc -nq -T 1 -t ${tries} -s /run/${name}.sh || exit 0
    ip netns exec ${name} sh -c ${quoted(server(name, `/run/${name}`))}`,
    bound,
  );
  return ip.trim();
}

const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

export const startOutsideServer = (lab: Lab): Promise<string> =>
  lab.control.sh(server("outside", "/run/outside"));

/** Pods by name, and Services as `service/NAME`. */
export async function addressesOf(lab: Lab, family: 4 | 6 = 4): Promise<Record<string, string>> {
  const { items } = JSON.parse(await lab.kubectl("get pods,services -o json"));
  const ofFamily = (ips: { ip: string }[] = []) =>
    ips.find(({ ip }) => ip.includes(":") === (family === 6))?.ip;
  return Object.fromEntries(
    items.map(({ kind, metadata, spec, status }: (typeof items)[number]) =>
      kind === "Pod"
        ? [metadata.name, ofFamily(status.podIPs)]
        : [`service/${metadata.name}`, spec.clusterIP],
    ),
  );
}

/** `from` is a pod, `vm-NODE`, a node or `outside`. */
export async function ask(lab: Lab, from: string, target: string): Promise<string> {
  const get = `busybox timeout 3 busybox wget -qO- 'http://${target}/cgi-bin/who'`;
  const node = NODES.find((name) => from.endsWith(name));
  const machine = node !== undefined && /^(vm-|one|two)/.test(from) ? lab.node(node) : lab.control;
  const script = from.startsWith("vm-")
    ? `ip netns exec ${from} ${get}`
    : [node, "outside"].includes(from)
      ? get
      : `kubectl exec ${from} -- ${get}`;
  return (await machine.trySh(script)).stdout.trim() || "no answer";
}

/** Tries every path from both nodes. Returns those whose server or source address is wrong. */
export async function wrongPaths(lab: Lab, vms: Record<string, string>): Promise<string[]> {
  const at = { ...(await addressesOf(lab)), ...vms };
  const wrong: string[] = [];
  for (const [here, there] of [NODES, ["two", "one"]] as const) {
    const node = ADDRESSES[here];
    const paths: (readonly [from: string, target: string | undefined, answer: string])[] = [
      ...[`pod-${here}`, `vm-${here}`].flatMap((from) => [
        ...NODES.flatMap((end) => [
          [from, at[`web-${end}`], `web-${end} saw ${at[from]}`] as const,
          [from, at[`service/web-${end}`], `web-${end} saw ${at[from]}`] as const,
        ]),
        [from, at[`vm-${there}`], `vm-${there} saw ${at[from]}`] as const,
        [from, ROUTER, `outside saw ${node}`] as const,
      ]),
      [`pod-${here}`, at[`vm-${here}`], `vm-${here} saw ${at[`pod-${here}`]}`],
      // kube-proxy masquerades a pod that reaches itself, so it sees its gateway.
      [
        `web-${here}`,
        at[`service/web-${here}`],
        `web-${here} saw ${at[`web-${here}`]?.replace(/\d+$/, "1")}`,
      ],
      [here, at[`web-${there}`], `web-${there} saw ${node}`],
      ["outside", `${node}:${NODE_PORTS[here]}`, `web-${here} saw ${ROUTER}`],
      ["outside", `${node}:${HOST_PORT}`, `web-${here} saw ${ROUTER}`],
    ];
    await Promise.all(
      paths.map(async ([from, target = "unknown", expected]) => {
        const answer = await ask(lab, from, target);
        if (answer !== expected) wrong.push(`${from} to ${target}: ${answer}, not ${expected}`);
      }),
    );
  }
  return wrong;
}
