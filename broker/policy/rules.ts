// The chains that enforce policies, as text for nft 1.0.2 and later. No rule names a VM: sets lead from an address to its policy.
// Every packet is judged by the ends of its connection, so a stricter policy ends exactly the connections that it forbids.

import { CLOSED, OPEN, type Policy } from "#core/policy/policy.ts";
import { counterOf } from "#broker/node/policy-sets.ts";
import { chain, hook } from "#broker/node/rule-text.ts";
import {
  answerRules,
  domainRules,
  lookupRules,
  redirectRules,
  resolverGuards,
} from "./domain-rules.ts";
import { inboundRules, outboundRules } from "./entry-rules.ts";
import { DISCOVERY, FAMILIES, type PolicyRules, TO_ROUTER, VRRP, within } from "./rule-parts.ts";

const ICMP_ERROR = "ct state related meta l4proto { icmp, ipv6-icmp }";
const NOT_UNICAST = "meta pkttype { broadcast, multicast }";

export const chainsOfPolicy = (name: string): readonly string[] =>
  ["from", "to", "out", "in", "known", "refuse", "resolve"].map((kind) => `${kind}_${name}`);

/** The body of the inet table. It runs after the guards, and its `accept` lifts no other table's rule. */
export function policyChains(rules: PolicyRules): readonly string[] {
  const bridge = `"${rules.bridge}"`;
  return [
    chain("forward", [
      hook("forward", -5),
      `oifname ${bridge} goto to_bridge`,
      `iifname ${bridge} goto sender`,
    ]),
    chain("to_bridge", [`iifname ${bridge} jump between_guests`, ...endRules(rules, "daddr")]),
    chain("between_guests", [
      // br_netfilter shows bridged frames here. The bridge table judges these.
      `${NOT_UNICAST} accept`,
      `${DISCOVERY} accept`,
      `${VRRP} jump between_partners`,
      "goto sender",
    ]),
    // Without VRRP, each partner would take the floating address.
    chain("between_partners", [
      ...FAMILIES.map(
        ({ family, ip }) => `${ip} saddr @partners${family} ${ip} daddr @partners${family} accept`,
      ),
      // With its full hop limit, the packet was bridged, and the bridge table has judged it.
      "ip6 saddr fe80::/10 ip6 hoplimit 255 accept",
    ]),
    chain("input", [
      hook("input", -5),
      ...resolverGuards(rules),
      `iifname != ${bridge} accept`,
      "ct direction reply accept",
      "meta nfproto ipv4 udp dport 67 accept",
      "meta nfproto ipv6 udp dport 547 accept",
      "icmp type echo-request accept",
      `${TO_ROUTER} accept`,
      "icmpv6 type echo-request accept",
      "goto sender",
    ]),
    ...(rules.resolverPorts.size === 0 ? [] : [chain("lookups", lookupRules(rules))]),
    chain("sender", endRules(rules, "saddr")),
    // A static VM sends before it has its lease. A reset would end that connection.
    chain("unleased", ["counter drop"]),
    ...[...rules.policies].flatMap(([name, policy]) => chainsOf(rules, name, policy)),
  ];
}

/** Finds the policy of a packet's sender or receiver on the bridge. */
function endRules(rules: PolicyRules, field: "saddr" | "daddr"): readonly string[] {
  const isSender = field === "saddr";
  const map = isSender ? "senders" : "receivers";
  const own = FAMILIES.map(({ family, ip }) => `${ip} ${field} vmap @${map}${family}`);
  const isOpenByDefault = rules.defaultPolicy === OPEN;
  const others = FAMILIES.flatMap(({ family, ip }) => [
    // An open default needs no exceptions, which saves each packet a lookup.
    ...(isOpenByDefault ? [] : [`${ip} ${field} @free${family} return`]),
    ...within(rules.subnets, family).map(
      (subnets) => `${ip} ${field} != @usual${family} ${ip} ${field} ${subnets} goto unleased`,
    ),
  ]);
  // A VM that routes a source prefix takes part in path MTU discovery.
  const tooBig = [
    "ct state related icmp type destination-unreachable icmp code 4 return",
    "ct state related icmpv6 type packet-too-big return",
  ];
  const byDefault = isSender
    ? [...tooBig, `goto from_${rules.defaultPolicy}`]
    : [`${NOT_UNICAST} return`, `goto to_${rules.defaultPolicy}`];
  return [
    ...own,
    ...(isSender ? [`ether saddr @confined goto from_${CLOSED}`] : []),
    ...others,
    ...(isOpenByDefault ? [] : byDefault),
  ];
}

/** `from_` and `to_` choose the list by who opened the connection. `out_` and `in_` return for a packet that they allow. */
function chainsOf(rules: PolicyRules, name: string, policy: Policy): readonly string[] {
  const choose = (original: string, reply: string, onError: string): readonly string[] => [
    // Nearly every packet belongs to a connection that the VM has opened.
    `ct state established ct direction ${original === "out" ? "original" : "reply"} goto out_${name}`,
    "ct state invalid,untracked drop",
    `${ICMP_ERROR} ${onError}`,
    `ct direction original goto ${original}_${name}`,
    `goto ${reply}_${name}`,
  ];
  const refuse = `goto refuse_${name}`;
  const refusal = [
    `${NOT_UNICAST} drop`,
    // After a migration, the first packet of an allowed connection may come from its responder.
    "ct state new tcp flags & syn == 0 drop",
    `counter name "${counterOf(name)}"`,
    // The kernel may send a reset for a link-local address through another interface.
    "ip6 saddr fe80::/10 reject with icmpv6 type admin-prohibited",
    // br_netfilter would send the reset of a packet from the bridge without undoing NAT.
    `ct state new ct status dnat iifname "${rules.bridge}" reject with icmpx type admin-prohibited`,
    "meta l4proto tcp reject with tcp reset",
    "reject with icmpx type admin-prohibited",
  ];
  return [
    `  counter ${counterOf(name)} { }`,
    // An ICMP error could carry data to the peer of another VM's connection.
    chain(`from_${name}`, choose("out", "in", "drop")),
    chain(`to_${name}`, choose("in", "out", "return")),
    chain(`out_${name}`, [
      ...outboundRules(rules, policy.out),
      ...domainRules(rules, name, policy),
      refuse,
    ]),
    chain(`in_${name}`, [...inboundRules(rules, policy.in), refuse]),
    chain(`known_${name}`, [...answerRules(policy, "known"), refuse]),
    chain(`refuse_${name}`, refusal),
    chain(`resolve_${name}`, redirectRules(rules, name)),
  ];
}
