// VMs as routers, with real packets: the routers of dhcp.routes, and VMs with source prefixes.

import { writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { ROUTER_IP } from "#test/kit/node.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { GATEWAY, type ServingNode, ping, startNode } from "#test/kit/serving-node.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type Shell, answers, bootVm, macOf, sh } from "./linux-vm.ts";
import { reported } from "./vm-frames.ts";

const FIREWALL = "10.94.0.5";
const [ALLOWED, BLOCKED] = ["203.0.113.1", "203.0.113.2"];
const cli = (node: ServingNode, line: string) => node.cocoonNet(...line.split(" "));
const reaches = ({ namespace }: Shell, to: string, from?: string) =>
  namespace.exec([...ping(to), ...(from === undefined ? [] : ["-I", from])]);

const start = (isolation: string, filters: number, env = {}) =>
  startNode({
    daemon: [`--guest-isolation=${isolation}`],
    adopt: ["--manage-iptables"],
    env,
    prepare: async (node) =>
      void (await sh(node, `sysctl -qw net.bridge.bridge-nf-call-iptables=${filters}`)),
  });

const OTHER_HOSTS = [
  ["true", 1],
  ["strict", 0],
  ["strict", 1],
  ["false", 0],
  ["false", 1],
] as const;

test.concurrent.each([["true", 0] as const, ...oneOf(OTHER_HOSTS)])(
  "with isolation %s and br_netfilter %i, a firewall VM decides what leaves",
  async (isolation, filters) => {
    const env = { COCOON_NET_DHCP_ROUTES: `0.0.0.0/0=${FIREWALL}` };
    await using node = await start(isolation, filters, env);
    for (const ip of [ALLOWED, BLOCKED])
      await sh({ namespace: node.uplink }, `ip address add ${ip}/32 dev lo`);
    const [vm, other] = [await bootVm(node, 11), await bootVm(node, 12)];
    await reported(node, `packets for the router ${FIREWALL} reach no VM`);
    expect(await answers(vm, BLOCKED)).toBe(false);

    const firewall = await bootVm(node, 5);
    await sh(
      firewall,
      `ip route replace default via ${GATEWAY}
      sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.eth0.send_redirects=0
      iptables -A FORWARD -d ${BLOCKED} -j DROP
      iptables -t nat -A POSTROUTING ! -d 10.94.0.0/24 -j MASQUERADE
      ip address add 198.51.100.1/32 dev lo`,
    );
    await reaches(vm, ALLOWED);
    await reaches(firewall, BLOCKED);
    await sh(firewall, `iptables -t nat -I POSTROUTING -s ${other.ip} -j RETURN`);
    await reaches(other, ALLOWED);
    await node.broker.stop();
    await node.broker.start();
    await sh(firewall, "ip neighbour flush all");
    await reaches(vm, ALLOWED);
    const refused = await Promise.all([
      answers(vm, BLOCKED),
      // The router may use foreign sources only towards VMs.
      answers(firewall, "-I", "198.51.100.1", GATEWAY),
      answers(vm, other.ip).then((passes) => passes === (isolation === "strict")),
    ]);
    expect(refused).toEqual([false, false, false]);
    expect(await sh(node, "nstat -asz IcmpInEchos")).toMatch(/IcmpInEchos +0 /);
    expect(await sh(vm, `ip neighbour show ${FIREWALL}`)).toContain(macOf(5));
    expect((await node.status()).warnings.join()).not.toContain("the router");
  },
);

test.concurrent("a reload names a router, and VMs that knew it by the node's MAC follow", async () => {
  let file = "";
  await using node = await startNode({
    async prepare({ folder, env: ofNode }) {
      file = `${folder}/routes.yaml`;
      Object.assign(ofNode, { COCOON_NET_CONFIG: file });
      await writeFile(file, "{}");
    },
  });
  const [vm, router] = [await bootVm(node, 11), await bootVm(node, 5)];
  await sh(router, "ip address add 10.30.0.1/32 dev lo");
  await sh(vm, `ip route add 10.30.0.0/16 via ${router.ip}`);
  for (const [from, to] of [[vm, router] as const, [router, vm] as const])
    await reaches(from, to.ip);
  expect(await answers(vm, "10.30.0.1")).toBe(false);
  await writeFile(file, `dhcp: {routes: [10.30.0.0/16=${router.ip}]}`);
  process.kill(node.broker.pid(), "SIGHUP");
  await waitFor(() => answers(vm, "10.30.0.1"), { what: "the network behind the router" });
  await writeFile(file, "{}");
  process.kill(node.broker.pid(), "SIGHUP");
  await waitFor(async () => !(await answers(vm, "10.30.0.1")), { what: "the isolation" });
});

test.concurrent("source prefixes are routed both ways, and the operator's routes win", async () => {
  await using node = await start("true", 0);
  const [a, b, plain] = [await bootVm(node, 11), await bootVm(node, 12), await bootVm(node, 13)];
  const routes = () => sh(node, "ip route show root 10.244.0.0/16");
  await sh(a, `ip address add 10.244.1.1/32 dev lo; ip route add 10.244.2.0/24 via ${b.ip}`);
  await sh(b, `ip address add 10.244.2.1/32 dev lo; ip route add 10.244.1.0/24 via ${a.ip}`);
  await cli(node, `vm set a --mac ${a.mac} --source 10.244.1.0/24`);
  await cli(node, `vm set b --mac ${b.mac} --source 10.244.2.0/24,10.244.3.3`);
  await reaches(a, "10.244.2.1", "10.244.1.1");
  await reaches(b, plain.ip, "10.244.2.1");
  for (const from of [plain, node]) await reaches(from, "10.244.1.1");
  await cli(node, "fsck");

  await sh(node, `ip route add 10.244.0.0/23 via ${ROUTER_IP}; ip route del 10.244.2.0/24`);
  await node.broker.stop();
  await node.broker.start();
  await reported(node, `packets for 10.244.1.0/24 do not reach the VM ${a.ip}`);
  await reaches(plain, "10.244.2.1");
  expect((await routes()).match(/^\S+ via \S+/gm)).toEqual([
    `10.244.0.0/23 via ${ROUTER_IP}`,
    `10.244.2.0/24 via ${b.ip}`,
    `10.244.3.3 via ${b.ip}`,
  ]);
  await followRemedy(node, "router VMs/diverted");
  await reaches(plain, "10.244.1.1");
  await sh(node, "ip route del 10.244.0.0/23; ip route del 10.244.1.0/24");

  // With one prefix for all, only the VMs' own routes say where an address is.
  for (const name of "ab") await cli(node, `vm set ${name} --source 10.244.0.0/16`);
  await waitFor(async () => (await routes()).startsWith("10.244.0.0/16"), { what: "one route" });
  await waitFor(async () => (await sh(node, "nft list ruleset")).includes("chain partners"), {
    what: "the rules for partners",
  });
  for (const vm of [a, b]) await sh(vm, "ip neighbour flush all");
  await reaches(a, "10.244.2.1", "10.244.1.1");
  await reaches(plain, b.ip);
  expect(await sh(plain, `ip neighbour show ${b.ip}`)).not.toContain(b.mac);
  for (const name of "ab") await cli(node, `vm remove ${name}`);
  await waitFor(async () => (await routes()) === "", { what: "the routes to go" });
});

test.concurrent("strict isolation covers source prefixes, and teardown removes their routes", async () => {
  await using node = await start("strict", 0);
  const [a, b] = [await bootVm(node, 11), await bootVm(node, 12)];
  for (const [number, vm] of [a, b].entries()) {
    await sh(vm, `ip address add 10.244.${number}.1/32 dev lo`);
    await cli(node, `vm set vm${number} --mac ${vm.mac} --source 10.244.${number}.0/24`);
    await reaches(node, `10.244.${number}.1`);
  }
  expect(await answers(a, "-I", "10.244.0.1", "10.244.1.1")).toBe(false);
  // The operator's address keeps the bridge and its routes alive.
  await sh(node, "ip address add 10.95.0.1/24 dev cni0");
  await node.broker.stop();
  await cli(node, "teardown --yes --force");
  expect(await sh(node, "ip route show root 10.244.0.0/16")).toBe("");
});
