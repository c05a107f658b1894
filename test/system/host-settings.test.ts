// What a node changes on its host, what it leaves alone, and what teardown keeps for other programs.

import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { applyNode } from "#broker/node/apply.ts";
import { desiredNode } from "#broker/node/desired.ts";
import { teardownNode } from "#broker/node/teardown.ts";
import { ip } from "#core/address/address.ts";
import { run } from "#test/kit/fresh-namespace.ts";
import { network, openNode, prefix } from "./node-fixture.ts";
import { addGuest, openOutside } from "./peers.ts";

const sysctl = (key: string) => run(`sysctl -n net.ipv4.${key}`).trim();
const filters = () =>
  ["all", "default", "uplink"].map((nic) => sysctl(`conf.${nic}.rp_filter`)).join("");
const harden = () =>
  run(
    "sysctl -qw net.ipv4.conf.all.rp_filter=1 net.ipv4.conf.default.rp_filter=1 net.ipv4.conf.uplink.rp_filter=1",
  );

it("a host's strict reverse path filter stays, and guests get out", async () => {
  await using node = openNode();
  harden();
  await applyNode(network, node.ports);
  using _ = openOutside();
  using guest = await addGuest("a", "10.9.0.5");
  expect(guest.pings("203.0.113.2")).toBe(true);
  expect(filters()).toBe("111");
  expect(sysctl("conf.cni0.rp_filter")).toBe("2");
});

it("a filter that an earlier release turned off stays off until teardown", async () => {
  await using node = openNode();
  run("sysctl -qw net.ipv4.conf.all.rp_filter=0");
  node.ports.memory.save({
    ...node.ports.memory.load(),
    sysctls: { "net/ipv4/conf/all/rp_filter": "1" },
  });
  await applyNode(network, node.ports);
  expect(sysctl("conf.all.rp_filter")).toBe("0");
  await teardownNode(network, node.ports, node.routes);
  expect(sysctl("conf.all.rp_filter")).toBe("1");
});

it.each([
  ["alone", [], "0"],
  [
    "beside Docker",
    ["ip link add docker0 type bridge", "ip address add 172.17.0.1/16 dev docker0"],
    "1",
  ],
  ["beside a VPN", ["ip tuntap add vpn0 mode tun", "ip address add 100.64.0.1/32 dev vpn0"], "1"],
])("teardown %s: forwarding", async (_name, commands, left) => {
  await using node = openNode();
  run("sysctl -qw net.ipv4.ip_forward=0");
  await applyNode(network, node.ports);
  for (const command of commands) run(command);
  const { removed } = await teardownNode(network, node.ports, node.routes);
  expect(sysctl("ip_forward")).toBe(left);
  expect(removed.join().includes("keep net.ipv4.ip_forward")).toBe(left === "1");
});

it("a network that appears around the pool is reported, unless the host answers ARP there", async () => {
  await using node = openNode();
  const problems = async () =>
    (await applyNode(network, node.ports)).problems.map(({ error }) => error.message);
  run("ip address add 10.9.200.1/16 dev uplink");
  expect(await problems()).toEqual([]);
  run("ip link add podman0 type bridge");
  run("ip address add 10.9.100.1/16 dev podman0");
  expect(await problems()).toEqual([expect.stringContaining("10.9.0.0/16 on podman0")]);
  run("sysctl -qw net.ipv4.conf.podman0.proxy_arp=1");
  expect(await problems()).toEqual([]);
});

it.each(["nft", "legacy"])(
  "every kind of flush changes the sizes of the chains (%s)",
  async (backend) => {
    await using node = openNode();
    run(`iptables-${backend} -A INPUT -s 203.0.113.9 -j DROP`);
    const sizes = () => node.ports.firewall.sizes?.(backend, desiredNode(network).chains);
    await applyNode(network, node.ports);
    const whole = sizes();
    for (const flush of ["-t nat -F", "-F FORWARD", "-F COCOON-NET-FORWARD", "-t mangle -F"]) {
      run(`iptables-${backend} ${flush}`);
      expect(sizes(), flush).not.toBe(whole);
      await applyNode(network, node.ports);
      expect(sizes(), flush).toBe(whole);
    }
  },
);

it("the manual lists every sysctl that a node may set", () => {
  const page = readFileSync("docs/reference/host-settings.md", "utf8");
  const { sysctls, bridgeSysctls } = desiredNode({
    ...network,
    secondaryNics: ["eth1"],
    guestIsolation: true,
    away: [ip("10.9.0.9")],
    dropCidrs: [prefix("fd00::/8")],
  });
  const names = [...sysctls, ...bridgeSysctls].map(({ key }) => key.split("/").at(-1) ?? "");
  expect(names.filter((name) => !new RegExp(`\\b${name}\\b`).test(page))).toEqual([]);
});
