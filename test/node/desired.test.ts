// The rules and settings that follow from a node's network, for each shape of node.

import { expect, it } from "vitest";
import { ip } from "#core/address/address.ts";
import { type NodeNetwork, desiredNode } from "#broker/node/desired.ts";
import { parsePrefix } from "#core/address/prefix.ts";

const prefix = (text: string) => {
  const parsed = parsePrefix(text);
  if (parsed === undefined) throw new Error(`not a prefix: ${text}`);
  return parsed;
};
const local: NodeNetwork = {
  bridge: "cni0",
  gateway: ip("10.9.0.1"),
  subnet: prefix("10.9.0.0/24"),
  mtu: 1500,
  platform: "local",
  primaryNic: "eth0",
  secondaryNics: [],
  masquerade: true,
  noMasqueradeCidrs: [prefix("10.0.0.0/8")],
  dropCidrs: [prefix("192.0.2.0/24")],
  dropInternalAccess: true,
  guestIsolation: false,
  manageIptables: true,
};
const rules = (network: NodeNetwork) => desiredNode(network).chains.map((chain) => chain.rules);

it("one NIC carries both ways; drops have their own chain", () => {
  expect(rules(local)).toEqual([
    ["-d 192.0.2.0/24 -i cni0 -j DROP", "-d 10.9.0.0/24 -i cni0 -j DROP"],
    ["-i cni0 -o eth0 -j ACCEPT", "-i eth0 -o cni0 -j ACCEPT", "-i cni0 -o cni0 -j ACCEPT"],
    ["-s 10.9.0.0/24 -d 10.0.0.0/8 -j RETURN", "-s 10.9.0.0/24 ! -o cni0 -j MASQUERADE"],
  ]);
});

it("ranges of IPv6 leave the rules for IPv4 as they are; the bridge then takes no IPv6", () => {
  const six = prefix("fd00::/8");
  const mixed = {
    ...local,
    dropCidrs: [six, ...local.dropCidrs],
    noMasqueradeCidrs: [...local.noMasqueradeCidrs, six],
  };
  expect(rules(mixed)).toEqual(rules(local));
  const refused = { key: "net/ipv6/conf/cni0/disable_ipv6", value: 1, rule: "exactly" };
  expect(desiredNode(mixed).sysctls).toContainEqual(refused);
  expect(desiredNode(local).sysctls).not.toContainEqual(refused);
});

it("secondary NICs carry the VPC unmasked; through the primary one only answers come in", () => {
  const network = {
    ...local,
    secondaryNics: ["eth1"],
    dropCidrs: [],
    dropInternalAccess: false,
    noMasqueradeCidrs: [],
  };
  expect(rules(network)).toEqual([
    [],
    [
      "-i cni0 -o eth1 -j ACCEPT",
      "-i eth1 -o cni0 -j ACCEPT",
      "-i cni0 -o eth0 -j ACCEPT",
      "-i eth0 -o cni0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
      "-i cni0 -o cni0 -j ACCEPT",
    ],
    ["-s 10.9.0.0/24 -o eth1 -j RETURN", "-s 10.9.0.0/24 ! -o cni0 -j MASQUERADE"],
  ]);
});

it("no chains for an IPv6 subnet, nor where iptables are another's to manage", () => {
  expect(rules({ ...local, manageIptables: false })).toEqual([]);
  expect(rules({ ...local, subnet: prefix("fd00::/64"), gateway: ip("fd00::1") })).toEqual([]);
});

it("Volcengine 9: rp_filter is off only where an interface has no address, and loose where routes may be asymmetric", () => {
  const filters = (changed: Partial<typeof local>) =>
    desiredNode({ ...local, ...changed }).sysctls.flatMap(({ key, value }) =>
      key.endsWith("/rp_filter") ? `${key.split("/")[3]}=${value}` : [],
    );
  expect(filters({})).toEqual(["cni0=2"]);
  expect(filters({ platform: "gke" })).toEqual(["cni0=2", "eth0=2"]);
  expect(filters({ platform: "volcengine", secondaryNics: ["eth1"] })).toEqual([
    "cni0=2",
    "eth0=2",
    "all=0",
    "eth1=0",
  ]);
  const moved = {
    subnet: prefix("10.8.0.0/24"),
    gateway: ip("10.8.0.1"),
    isShared: true,
    ips: [ip("10.8.0.9")],
  };
  expect(filters({ blocks: [moved] })).toEqual(["cni0=2", "eth0=2"]);
});

it("a further block has its gateway on the bridge; of a shared one only what is leased is routed there", () => {
  const whole = { subnet: prefix("10.7.0.0/28"), gateway: ip("10.7.0.1") };
  const shared = {
    subnet: prefix("10.8.0.0/24"),
    gateway: ip("10.8.0.1"),
    isShared: true,
    ips: [ip("10.8.0.9")],
  };
  const proxyArp = expect.objectContaining({ key: "net/ipv4/conf/cni0/proxy_arp", value: 1 });
  const one = desiredNode({ ...local, blocks: [whole] });
  expect(one.gateways).toEqual([
    { ip: "10.9.0.1", length: 24 },
    { ip: "10.7.0.1", length: 28 },
  ]);
  expect(one.sysctls).not.toContainEqual(proxyArp);
  const network = { ...local, blocks: [whole, shared] };
  expect(desiredNode(network).gateways.at(-1)).toEqual({ ip: "10.8.0.1", length: 32 });
  expect(desiredNode(network).sysctls).toContainEqual(proxyArp);
  expect(rules(network)[0]).toEqual([
    "-d 192.0.2.0/24 -i cni0 -j DROP",
    "-d 10.9.0.0/24 -i cni0 -j DROP",
    "-d 10.7.0.0/28 -i cni0 -j DROP",
    "-d 10.8.0.9/32 -i cni0 -j DROP",
    "-d 10.8.0.0/24 -i eth0 -o eth0 -j DROP",
  ]);
  expect(rules(network)[2]).toContain("-s 10.7.0.0/28 ! -o cni0 -j MASQUERADE");
});
