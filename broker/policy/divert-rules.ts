// The chains of the bridge table. The node must route a restricted VM's unicast, because only routed packets have a connection.

import { formatPrefix } from "#core/address/prefix.ts";
import { chain, hook } from "#broker/node/rule-text.ts";
import { DISCOVERY, FAMILIES, type PolicyRules, TO_ROUTER, VRRP, within } from "./rule-parts.ts";

/** They run after the guards, and before br_netfilter. */
export function divertChains(rules: PolicyRules): readonly string[] {
  const { bridgeMac, ipv6Prefix, behindRouters, subnets } = rules;
  const managed = ["fe80::/10", ...(ipv6Prefix === undefined ? [] : [formatPrefix(ipv6Prefix)])];
  const notTwin = ipv6Prefix === undefined ? "" : `ip6 saddr != ${formatPrefix(ipv6Prefix)} `;
  const ofRestricted = (toward: string, verdict: string): readonly string[] =>
    [
      "iifname @ports",
      "ether saddr @macs",
      toward,
      ...FAMILIES.flatMap(({ family, ip }) =>
        ["saddr", "daddr"].map((field) => `${ip} ${field} @diverted${family}`),
      ),
    ].map((match) => `${match} ${verdict}`);
  return [
    chain("frames", [
      hook("prerouting", -300),
      "meta pkttype host meta protocol ip accept",
      `ether type ip6 iifname @ports ether saddr != @macs ${notTwin}jump unknown_mac`,
      "meta pkttype != other accept",
      "iifname @elsewhere accept",
      ...ofRestricted("ether daddr @macs", "goto divert"),
    ]),
    // Neither the MAC nor the address would tell the inet table which VM this is.
    chain("unknown_mac", [`${TO_ROUTER} return`, "udp dport 547 return", "counter drop"]),
    chain("divert", [
      `${DISCOVERY} accept`,
      `iifname @partners ${VRRP} accept`,
      // The node would route these packets past the router VM.
      ...within(behindRouters, 4).flatMap((routed) =>
        within(subnets, 4).map(
          (own) => `iifname @ports ip daddr ${routed} ip daddr != ${own} counter drop`,
        ),
      ),
      ...(bridgeMac === undefined
        ? []
        : [`ether type { ip, ip6 } meta pkttype set host ether daddr set ${bridgeMac}`]),
    ]),
    chain("between_ports", [
      hook("forward", -300),
      // The frame was sent to the gateway. br_netfilter bridges it after NAT, and shows it to the inet table.
      "meta pkttype host accept",
      "iifname @elsewhere accept",
      ...ofRestricted("oifname @ports", "goto bridged"),
    ]),
    chain("bridged", [
      "ether type arp accept",
      `${DISCOVERY} accept`,
      // Without VRRP, each partner would take the floating address.
      `iifname @partners oifname @partners ${VRRP} accept`,
      "counter drop",
    ]),
    // The inet table cannot tell which VM has an IPv6 address that the node did not give.
    chain("unmanaged", [
      hook("output", -300),
      "meta protocol != ip6 accept",
      `ip6 daddr != { ${managed.join(", ")} } ether daddr @macs counter drop`,
    ]),
  ];
}
