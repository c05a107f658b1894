// Which firewall rules count as IPv4-only, and the ip6tables match that closes each.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { iptablesRules } from "#broker/firewall/iptables-rules.ts";
import { ipv4OnlyRules } from "#broker/ipv6/ipv4-only-rules.ts";
import { nextPrefixes } from "#broker/node/old-prefixes.ts";
import { prefix } from "#test/system/node-fixture.ts";

const NETWORK = {
  bridge: "cni0",
  primaryNic: "eth0",
  subnets: [prefix("10.9.0.0/24")],
  gateway: ip("10.9.0.1"),
  prefix: prefix("fd00::/64"),
  manageIptables: true,
};

function filter(lines: readonly string[]) {
  const chains = ["INPUT ACCEPT", "FORWARD ACCEPT", "OWN -", "DOCKER-USER -", "KUBE-SERVICES -"];
  const { raw = [], rest = [] } = Object.groupBy(lines, (line) =>
    line.startsWith("-A PREROUTING") ? "raw" : "rest",
  );
  const text = ["*filter", ...chains.map((chain) => `:${chain} [0:0]`), ...rest, "COMMIT"];
  text.push("*raw", ":PREROUTING ACCEPT [0:0]", ...raw, "COMMIT");
  return iptablesRules(text.join("\n"), "iptables-nft");
}

const gaps = (ipv4: readonly string[], ipv6: readonly string[] = [], manageIptables = true) =>
  [
    ...ipv4OnlyRules({ ...NETWORK, manageIptables }, { ip: filter(ipv4), ip6: filter(ipv6) }, [
      "out",
      "in",
      "node",
    ]),
  ].map(({ match }) => match.join(" "));

test.each([
  ["-A FORWARD -s 10.9.0.5/32 -j DROP", "FORWARD -i cni0 -s fd00::a09:5/128"],
  [
    "-A FORWARD -i cni0 -p tcp -m multiport --dports 25,465:587 -j REJECT",
    "FORWARD -i cni0 -p tcp -m multiport --dports 25,465:587",
  ],
  ["-A FORWARD -s 10.0.0.0/8 ! -d 10.0.0.0/8 -j DROP", "FORWARD -i cni0"],
  ["-A FORWARD -i cni0 -d 192.168.0.0/16 -j DROP", "FORWARD -i cni0 -d"],
  ["-A FORWARD -i cni0 -o cni0 -j DROP", "FORWARD -i cni0 -d fd00::a09:0/120"],
  ["-A FORWARD -i eth0 -d 10.9.0.8/30 -j DROP", "FORWARD -o cni0 -d fd00::a09:8/126"],
  ["-A FORWARD -i cni0 -m set ! --match-set allowed dst -j DROP", "FORWARD -i cni0"],
  [":INPUT DROP [0:0]", "INPUT -i cni0"],
  ["-A INPUT -i cni0 -d 192.0.2.11/32 -j DROP", "INPUT -i cni0"],
  ["-A PREROUTING -d 198.51.100.7/32 -j DROP", "FORWARD -i cni0 -d"],
])("%s is a gap", (rule, match) => expect(gaps([rule])).toEqual([match]));

test.each([
  [[":FORWARD DROP [0:0]"]],
  [["-A FORWARD -j OWN", "-A OWN -j REJECT"]],
  [["-A FORWARD -m conntrack --ctstate INVALID -j DROP"]],
  [["-A FORWARD -o docker0 -j DROP"]],
  [["-A PREROUTING -d 172.17.0.2/32 ! -i docker0 -j DROP"]],
  [["-A PREROUTING -d 172.18.0.2/32 ! -i br-0123456789ab -p tcp -m tcp --dport 80 -j DROP"]],
  [["-A PREROUTING -d 127.0.0.1/32 ! -i lo -p tcp -m tcp --dport 8080 -j DROP"]],
  [["-A INPUT -d 127.0.0.0/8 ! -i lo -j REJECT"]],
  [["-A INPUT -d 224.0.0.0/4 -j DROP", "-A FORWARD -s 224.0.0.0/4 -j DROP"]],
  [["-A INPUT -d 255.255.255.255/32 -j DROP"]],
  [["-A FORWARD -i cni0 -s 172.17.0.0/16 -j DROP"]],
  [["-A FORWARD -j KUBE-SERVICES", "-A KUBE-SERVICES -d 10.96.0.5/32 -j REJECT"]],
  [["-A FORWARD -i cni0 -j ACCEPT", "-A FORWARD -i cni0 -j DROP"]],
])("%j limits no guest", (rules) => expect(gaps(rules)).toEqual([]));

test("only an IPv6 rule for the same connections closes a gap", () => {
  const ipv4 = ["-A FORWARD -j DOCKER-USER", "-A DOCKER-USER -s 10.9.0.5/32 -j DROP"];
  expect(gaps(ipv4, ["-A FORWARD -s fd00::a09:5/128 -j DROP"])).toEqual([]);
  for (const other of [
    "-A FORWARD -s fd00::a09:6/128 -j DROP",
    "-A FORWARD -s fd00::a09:5/128 -p udp -j DROP",
    "-A FORWARD -m rt --rt-type 0 -j DROP",
    // The broker accepts guests' traffic before the policy applies.
    ":FORWARD DROP [0:0]",
  ])
    expect(gaps(ipv4, [other]), other).toHaveLength(1);
  expect(gaps(ipv4, [":FORWARD DROP [0:0]"], false)).toEqual([]);
});

test("a block list is one gap, and does not hide the rule after it", () => {
  const list = Array.from(
    { length: 250 },
    (_, host) => `-A FORWARD -i cni0 -d 198.51.100.${host}/32 -j DROP`,
  );
  expect(gaps([...list, "-A FORWARD -s 10.9.0.5/32 -j DROP"])).toEqual([
    "FORWARD -i cni0 -d",
    "FORWARD -i cni0 -s fd00::a09:5/128",
  ]);
});

test("an old prefix is refused for a lease time, or while a pod has it, but not once it is back", () => {
  const facts = { current: prefix("fd00:2::/64"), now: 0, leaseTime: 100, isInUse: () => false };
  const changed = nextPrefixes([{ prefix: "fd00:1::/64" }], facts);
  expect(changed).toEqual([{ prefix: "fd00:1::/64", until: 100 }, { prefix: "fd00:2::/64" }]);
  expect(nextPrefixes(changed, { ...facts, now: 100 })).toEqual([{ prefix: "fd00:2::/64" }]);
  expect(nextPrefixes(changed, { ...facts, now: 100, isInUse: () => true })).toEqual(changed);
  expect(nextPrefixes(changed, { ...facts, current: prefix("fd00:1::/80") })).toEqual([
    { prefix: "fd00:2::/64", until: 100 },
    { prefix: "fd00:1::/80" },
  ]);
});

test("an old prefix stays refused when a part of it with other twins follows", () => {
  const current = prefix("fd00:1:0:0:1::/80");
  const facts = { current, now: 0, leaseTime: 100, isInUse: () => false };
  expect(nextPrefixes([{ prefix: "fd00:1::/64", until: 100 }], facts)).toEqual([
    { prefix: "fd00:1::/64", until: 100 },
    { prefix: "fd00:1:0:0:1::/80" },
  ]);
});
