// Guests' traffic beside other programs' routing rules, and when the default route is not the primary NIC's.

import { describe, expect, it } from "vitest";
import { applyNode } from "#broker/node/apply.ts";
import { teardownNode } from "#broker/node/teardown.ts";
import { run } from "#test/kit/fresh-namespace.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { network, openNode } from "./node-fixture.ts";
import { addGuest, openOutside, peer } from "./peers.ts";

const isolated = { ...network, guestIsolation: true };
const ourRules = () =>
  run("ip rule")
    .split("\n")
    .filter((line) => line.includes("proto"))
    .map((line) => line.replace(/ proto .*/, "").replace(/\s+from all/, ""));

/** As GKE's netd does for intranode visibility. */
function divertToUplink(): void {
  run("ip route add default via 203.0.113.2 dev uplink table 1");
  run("ip rule add pref 70 to 127.0.0.0/8 lookup local");
  run("ip rule add pref 74 fwmark 0x4000/0x4000 lookup main");
  run("ip rule add pref 75 iif lo lookup main");
  run("ip rule add pref 76 not iif uplink lookup 1");
}

describe("routing rules", () => {
  it.each([
    ["GKE", []],
    ["GKE and Cilium", ["add pref 100 lookup local", "del pref 0"]],
    [
      "GKE without DNS, and Cilium",
      ["add pref 100 lookup local", "del pref 0", "add pref 72 dport 53 lookup main"],
    ],
  ])(
    "%s: guests reach each other and the node; teardown removes our rules",
    async (_name, more) => {
      await using node = openNode();
      await applyNode(isolated, node.ports);
      using _ = openOutside();
      using one = await addGuest("a", "10.9.0.5");
      using _two = await addGuest("b", "10.9.0.6");
      for (const port of ["porta", "portb"]) run(`bridge link set dev ${port} isolated on`);
      divertToUplink();
      for (const line of more) run(`ip rule ${line}`);
      const before = run("ip rule");
      expect(run("ip route get 10.9.0.6 from 10.9.0.5 iif cni0")).toContain("dev uplink");

      expect((await applyNode(isolated, node.ports)).problems).toEqual([]);
      const targets = ["10.9.0.6", "10.9.0.1", "203.0.113.1"];
      expect(targets.filter((to) => !one.pings(to))).toEqual([]);
      expect(run("ip route get 10.9.0.1 from 10.9.0.5 iif cni0 ipproto udp dport 53")).toMatch(
        /^local/,
      );
      expect((await applyNode(isolated, node.ports)).made).toEqual([]);
      await teardownNode(isolated, node.ports, node.routes);
      expect(run("ip rule")).toBe(before);
    },
  );

  it("exist only while a rule diverts the subnet, and follow that rule", async () => {
    await using node = openNode();
    run("ip rule add pref 9 fwmark 0x200/0xf00 lookup 2004");
    run("ip rule add pref 20 to 10.9.0.7 lookup 7");
    run("ip rule add pref 30 from 10.9.0.8 prohibit");
    await node.keep().apply();
    expect(ourRules()).toEqual([]);
    const become = (...rules: string[]) =>
      waitFor(() => ourRules().join() === rules.join(), { what: `the rules ${rules.join()}` });
    run("ip rule add pref 5270 lookup 52");
    await become("5269: to 10.9.0.0/24 lookup main");
    run("ip rule add pref 100 from 10.9.0.5 lookup 100");
    await become("99: to 10.9.0.0/24 lookup main");
    for (const priority of [100, 5270]) run(`ip rule del pref ${priority}`);
    await become();
  });

  it("netd's loose reverse path filter stays, and a strict one becomes loose", async () => {
    await using node = openNode();
    for (const [set, left] of [
      ["2", "2"],
      ["1", "2"],
    ]) {
      run(`sysctl -qw net.ipv4.conf.uplink.rp_filter=${set}`);
      await applyNode({ ...network, platform: "gke" }, node.ports);
      expect(run("sysctl -n net.ipv4.conf.uplink.rp_filter").trim()).toBe(left);
    }
  });
});

describe("a VPN as the way out, under a DROP policy", () => {
  const FAR = "198.18.0.9";
  function openVpn() {
    run("ip link add vpn0 type veth peer name far");
    run("ip address add 100.100.0.1/24 dev vpn0");
    run("ip link set vpn0 up");
    const vpn = peer("v", "far", "100.100.0.2", "100.100.0.1");
    run(`ip -n ${vpn.namespace} address add ${FAR}/32 dev far`);
    return vpn;
  }
  const VIA = "via 100.100.0.2";

  it.each([
    ["the default route", [`route add default ${VIA}`]],
    ["OpenVPN's two halves", [`route add 0.0.0.0/1 ${VIA}`, `route add 128.0.0.0/1 ${VIA}`]],
    [
      "wg-quick's rules",
      [
        `route add default ${VIA} table 51820`,
        "rule add not fwmark 51820 table 51820",
        "rule add table main suppress_prefixlength 0",
      ],
    ],
    [
      "a rule for guests alone",
      [`route add default ${VIA} table 7`, "rule add from 10.9.0.0/24 table 7"],
    ],
  ])("%s", async (_name, lines) => {
    await using node = openNode();
    run("iptables -P FORWARD DROP");
    await node.keep().apply();
    using _ = openVpn();
    using guest = await addGuest("a", "10.9.0.5");
    for (const line of lines) run(`ip ${line}`);
    await waitFor(() => run("iptables-save").includes("vpn0"), { what: "rules for vpn0" });
    expect(guest.pings(FAR)).toBe(true);
  });

  it("lets only replies in, covers every next hop, and ends with the route", async () => {
    await using node = openNode();
    run("iptables -P FORWARD DROP");
    using _ = openOutside();
    using vpn = openVpn();
    run(`ip route add default nexthop via 203.0.113.2 nexthop ${VIA}`);
    run(`ip route add ${FAR} ${VIA}`);
    await applyNode(network, node.ports);
    using guest = await addGuest("a", "10.9.0.5");
    expect([guest.pings(FAR), vpn.pings("10.9.0.5")]).toEqual([true, false]);
    run("ip route replace default via 203.0.113.2");
    await applyNode(network, node.ports);
    expect(run("iptables-save")).not.toContain("vpn0");
  });
});

it("a setting that is no longer needed gets its earlier value", async () => {
  await using node = openNode();
  const keys = ["ipv4.conf.cni0.proxy_arp_pvlan", "ipv6.conf.cni0.disable_ipv6"];
  const values = () => keys.map((key) => run(`sysctl -n net.${key}`).trim());
  const six = { family: 6, base: 0xfd00n << 112n, length: 8 } as const;
  await applyNode({ ...isolated, dropCidrs: [six] }, node.ports);
  expect(values()).toEqual(["1", "1"]);
  await applyNode(network, node.ports);
  expect(values()).toEqual(["0", "0"]);
  run("sysctl -qw net.ipv6.conf.cni0.disable_ipv6=1");
  expect((await applyNode(network, node.ports)).made).toEqual([]);
});
