// A VM's traffic to an outside host, beside a bridge that only routes and masquerades.

import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { leasesAnswer } from "#api/contract.ts";
import { compile } from "#bench/compiled.ts";
import { FULL_NODE } from "#bench/dhcp-servers.ts";
import { Vms } from "#bench/generator.ts";
import { BRIDGE, GATEWAY, SUBNET, startNode } from "#bench/node.ts";
import { type Row, type Subject, against, atLeast } from "#bench/row.ts";
import { type Family, ip } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { DIST } from "#test/kit/broker-process.ts";
import { type NetworkNamespace, addBridge, joinByVeth, namespaces } from "#test/kit/namespaces.ts";
import { ROUTER_IP, joinUplink } from "#test/kit/node.ts";

const BARE = "bare bridge with NAT";
const TCP = "TCP, Gbit/s";
const OUT = "small packets out, 1,000/s";
const IN = "small packets in, 1,000/s";
const PREFIX_LENGTH = 15;
const BARE_GUEST = "10.90.0.2";
const IPV6 = { base: "fd00:90::", node: "2001:db8::2", outside: "2001:db8::1" };
const GOAL = 0.92;
const OPEN_VM = "an open VM on such a node";
const OPEN_NODE = "a node without policies";
const CROWD = 1_000;

const twin = (address: string): string => twinOf(prefixOf(ip(IPV6.base), 64), ip(address));
const shell = (namespace: NetworkNamespace, ...lines: string[]): Promise<string> =>
  namespace.exec(["sh", "-ec", lines.join("\n")]);

/** `node` has the bridge. The VM is on a veth, so that no hypervisor's work hides the node's. */
async function measured(
  undo: AsyncDisposableStack,
  node: NetworkNamespace,
  family: Family,
  addressOf: (guest: NetworkNamespace) => Promise<string>,
): Promise<Subject> {
  const { guest, outside } = undo.use(await namespaces("guest", "outside"));
  await joinUplink(node, outside);
  // br_netfilter would add the same cost to both sides. A kernel without it has no such key.
  for (const tables of ["iptables", "ip6tables"])
    await node.exec(["sysctl", "-qew", `net.bridge.bridge-nf-call-${tables}=0`]);
  await joinByVeth(
    { namespace: node, link: "veth0", bridge: BRIDGE },
    { namespace: guest, link: "eth0" },
  );
  const address = await addressOf(guest);
  await guest.exec(["ip", "address", "add", `${address}/${PREFIX_LENGTH}`, "dev", "eth0"]);
  await guest.exec(["ip", "route", "add", "default", "via", GATEWAY]);
  if (family === 6) {
    await shell(outside, `ip address add ${IPV6.outside}/64 dev router0 nodad`);
    await shell(
      node,
      `ip address add ${IPV6.node}/64 dev eth0 nodad`,
      `ip route add default via ${IPV6.outside}`,
    );
    await shell(
      guest,
      `ip address add ${twin(address)}/128 dev eth0 nodad`,
      "ip route add default via fe80::1 dev eth0 metric 1",
    );
  }
  const target = family === 6 ? IPV6.outside : ROUTER_IP;
  const program = spawn(await compile("traffic"), [guest.path, outside.path, target], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  undo.defer(() => void program.kill());
  const answers = createInterface(program.stdout)[Symbol.asyncIterator]();
  const kept = undo.move();
  return {
    async sample() {
      program.stdin.write("\n");
      const answer = await answers.next();
      if (answer.done === true) throw new Error("the VM's packets did not arrive");
      const [bytes = 0, sent = 0, received = 0] = answer.value.split(" ").map(Number);
      return { [TCP]: (bytes * 8) / 1e9, [OUT]: sent / 1e3, [IN]: received / 1e3 };
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

async function leaseOf(guest: NetworkNamespace): Promise<string> {
  const { stderr } = await guest.attempt("udhcpc -i eth0 -fnq -t 30 -T 1 -s /bin/true".split(" "));
  const address = /lease of (\S+) obtained/.exec(stderr)?.[1];
  if (address === undefined) throw new Error(`the VM got no address: ${stderr}`);
  return address;
}

async function ours(dist: string, ports: number, family: Family): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const ipv6Prefix = family === 6 ? `${IPV6.base}/64` : undefined;
  const { namespace } = undo.use(await startNode({ dist, ipv6Prefix }));
  if (ports > 1) await undo.use(new Vms(namespace, { isolate: false })).fill(ports - 1);
  return await measured(undo, namespace, family, leaseOf);
}

async function bare(ports: number, family: Family): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const { node } = undo.use(await namespaces("node"));
  await addBridge(node, BRIDGE, `${GATEWAY}/${PREFIX_LENGTH}`);
  await node.exec(["sysctl", "-qw", "net.ipv4.ip_forward=1"]);
  const masquerade = `iptables -t nat -A POSTROUTING -s ${SUBNET} ! -o ${BRIDGE} -j MASQUERADE`;
  await node.exec(masquerade.split(" "));
  if (family === 6)
    await shell(
      node,
      "sysctl -qw net.ipv6.conf.all.forwarding=1",
      `ip address add ${twin(GATEWAY)}/${96 + PREFIX_LENGTH} dev ${BRIDGE} nodad`,
      `ip address add fe80::1/64 dev ${BRIDGE} nodad`,
      `ip6tables -t nat -A POSTROUTING -s ${IPV6.base}/64 ! -o ${BRIDGE} -j MASQUERADE`,
    );
  await undo.use(new Vms(node, { isolate: false })).plug(ports - 1);
  return await measured(undo, node, family, async () => BARE_GUEST);
}

/** With `policy` for the measured VM, every other VM gets `public` as its own, and so has its elements in the kernel's maps. */
async function crowded(dist: string, policy?: string): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const { namespace, broker } = undo.use(await startNode({ dist }));
  await undo.use(new Vms(namespace, { isolate: false })).fill(CROWD - 1);
  return await measured(undo, namespace, 4, async (guest) => {
    const address = await leaseOf(guest);
    const { leases } = leasesAnswer.parse((await broker.ask("GET", "/v1/leases")).body);
    for (const { mac, ip: held } of policy === undefined ? [] : leases) {
      const { status, body } = await broker.ask("PUT", `/v1/vms/${mac}`, {
        policy: held === address ? policy : "public",
      });
      if (status !== 200) throw new Error(`${mac} got no policy: ${JSON.stringify(body)}`);
    }
    return address;
  });
}

const policyRow: Row = {
  name: "traffic-policy",
  title: "A VM's traffic under the policy `public`, 1,000 VMs",
  rounds: 100,
  together: 10,
  ours: (dist) => crowded(dist, "public"),
  peers: { [OPEN_VM]: () => crowded(DIST, "open"), [OPEN_NODE]: () => crowded(DIST) },
  goals: {
    "packets out against an open VM": atLeast(0.9, "×", against(OPEN_VM, OUT)),
    "packets in against an open VM": atLeast(0.9, "×", against(OPEN_VM, IN)),
  },
};

const NODES = [
  [1, 4],
  [FULL_NODE, 4],
  [1, 6],
] as const;

const bareRows: readonly Row[] = NODES.map(([ports, family]) => ({
  name: `traffic-${family === 6 ? "ipv6" : ports}`,
  title: `A VM's ${family === 6 ? "IPv6 " : ""}traffic through NAT, ${ports === 1 ? "1 port" : `${ports} ports`}`,
  rounds: 100,
  together: 10,
  ours: (dist) => ours(dist, ports, family),
  peers: { [BARE]: () => bare(ports, family) },
  goals: {
    "TCP against the bare bridge": atLeast(0.9, "×", against(BARE, TCP)),
    "packets out against the bare bridge": atLeast(GOAL, "×", against(BARE, OUT)),
    "packets in against the bare bridge": atLeast(GOAL, "×", against(BARE, IN)),
  },
}));

export const trafficRows: readonly Row[] = [...bareRows, policyRow];
