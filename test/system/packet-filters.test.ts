// Which rule of the host's firewalls keeps guests from a lease or from the network, as doctor and the broker tell it.

import { beforeEach, expect, test } from "vitest";
import {
  type Path,
  describeDrop,
  dhcpRequest,
  forwardedPaths,
  remedyFor,
} from "#broker/firewall/paths.ts";
import { blockedPaths } from "#broker/linux/packet-filters.ts";
import { ip } from "#core/address/address.ts";
import { enterFreshNamespace, run } from "#test/kit/fresh-namespace.ts";

beforeEach(() => enterFreshNamespace());

const node = { guest: ip("10.9.0.5"), primaryNic: "eth0", secondaryNics: ["eth1"] };
const paths = [dhcpRequest("cni0"), ...forwardedPaths("cni0", node)];
const nft = (rules: string) => run("nft -f -", rules);

async function found(of: readonly Path[] = paths, lost = false): Promise<string[][]> {
  const blocked = await blockedPaths(of, lost);
  return blocked.map((one) => [
    one.path.kind,
    describeDrop(one.drop),
    remedyFor(one).commands.flat().join(" "),
  ]);
}

test("a host without rules drops nothing, and none that accepts what guests need", async () => {
  expect(await found()).toEqual([]);
  run("iptables -P INPUT DROP");
  run("iptables -A INPUT -i lo -j ACCEPT");
  run(
    "iptables -A INPUT -i cni+ -p udp -m multiport --dports 53,67 -m comment --comment guests -j ACCEPT",
  );
  nft(`table inet own {
    chain in { type filter hook input priority 5; policy drop; iifname vmap { "eth0" : drop, "cni0" : accept }; }
    chain through { type filter hook forward priority 5; policy drop; ct state established,related accept; jump more; }
    set inside { type ipv4_addr; flags interval; elements = { 10.0.0.0/8 }; }
    chain more { ip saddr @inside accept; ip daddr @inside tcp dport { 80, 443-445 } accept; }
  }`);
  expect(await found()).toEqual([]);
});

test.each(["iptables-nft", "iptables-legacy"])(
  "%s: a policy, and a rule of a chain of its own",
  async (program) => {
    run(`${program} -P INPUT DROP`);
    run(`${program} -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`);
    run(`${program} -N GUARD`);
    run(`${program} -A FORWARD ! -i eth1 -j GUARD`);
    run(`${program} -A GUARD -s 10.9.0.0/16 -j REJECT`);
    expect(await found()).toEqual([
      [
        "dhcp",
        `hook input, table filter of ${program}, chain INPUT: policy drop`,
        `${program} -t filter -A INPUT -i cni0 -p udp --dport 67 -j ACCEPT`,
      ],
      [
        "outbound",
        `hook forward, table filter of ${program}, chain GUARD (from FORWARD): -s 10.9.0.0/16 -j REJECT --reject-with icmp-port-unreachable`,
        // An ACCEPT there would skip the rest of FORWARD.
        "",
      ],
    ]);
  },
);

test("nftables: a chain of its own behind one that accepts", async () => {
  run("iptables -A FORWARD -i cni0 -j ACCEPT");
  run("iptables -A FORWARD -o cni0 -j ACCEPT");
  nft(`table inet guard {
    chain through { type filter hook forward priority 10; ct state vmap { established : accept, invalid : drop }; iifname "eth0" accept; reject with icmpx admin-prohibited; }
  }`);
  expect(await found()).toEqual([
    [
      "outbound",
      "hook forward, table inet guard, chain through: reject with icmpx admin-prohibited",
      `nft insert rule inet guard through position 5 iifname "cni0" accept`,
    ],
    [
      "inbound",
      expect.stringContaining("admin-prohibited"),
      expect.stringContaining('oifname "cni0" accept'),
    ],
  ]);
  for (const [, , remedy = ""] of await found()) nft(remedy.replace("nft ", ""));
  expect(await found()).toEqual([]);
});

test("firewalld, whose zones end in a reject", async () => {
  nft(`table inet firewalld {
    chain filter_INPUT { type filter hook input priority 10; policy accept;
      ct state { established, related } accept; ct status dnat accept; iifname "lo" accept;
      ct state invalid drop; jump filter_INPUT_ZONES; reject with icmpx admin-prohibited; }
    chain filter_INPUT_ZONES { iifname "eth0" goto filter_IN_public; goto filter_IN_public; }
    chain filter_IN_public { jump filter_IN_public_allow; meta l4proto { icmp, ipv6-icmp } accept; reject with icmpx admin-prohibited; }
    chain filter_IN_public_allow { tcp dport 22 accept; ip6 daddr fe80::/64 udp dport 546 accept; }
  }`);
  expect(await found()).toEqual([
    [
      "dhcp",
      "hook input, table inet firewalld, chain filter_IN_public (from filter_INPUT): reject with icmpx admin-prohibited",
      expect.stringContaining("--zone=cocoon-net --add-service=dhcp"),
    ],
  ]);
});

test("ufw, which drops what no rule of its chains takes", async () => {
  run("iptables -P INPUT DROP");
  for (const chain of ["ufw-before-input", "ufw-not-local", "ufw-user-input"])
    run(`iptables -N ${chain}`);
  run("iptables -A INPUT -j ufw-before-input");
  run("iptables -A ufw-before-input -p udp --sport 67 --dport 68 -j ACCEPT");
  run("iptables -A ufw-before-input -j ufw-not-local");
  run("iptables -A ufw-not-local -m addrtype --dst-type BROADCAST -j RETURN");
  run("iptables -A ufw-not-local -m limit --limit 3/min -j LOG");
  run("iptables -A ufw-not-local -j DROP");
  run("iptables -A ufw-before-input -j ufw-user-input");
  const [[, drop, remedy] = []] = await found();
  expect(drop).toBe("hook input, table filter of iptables-nft, chain INPUT: policy drop");
  expect(remedy).toBe("ufw allow in on cni0 to any port 67 proto udp");
  run("iptables -A ufw-user-input -i cni0 -p udp --dport 67 -j ACCEPT");
  expect(await found()).toEqual([]);
});

test("a rule whose conditions we do not know is told only of packets that are known to be lost", async () => {
  run("iptables -A INPUT -p udp -m length --length 1:1500 -j DROP");
  expect(await found()).toEqual([]);
  expect(await found([dhcpRequest("cni0")], true)).toMatchObject([
    ["dhcp", expect.stringContaining("--length 1:1500 -j DROP"), expect.anything()],
  ]);
});
