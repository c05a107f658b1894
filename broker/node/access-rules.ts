// The nftables rules for routed packets: the metadata block, strict isolation, access to the node, and the node's redirects.

import { type Ip, ipFamily } from "#core/address/address.ts";
import { RESOLVER_PORTS } from "#core/policy/domains.ts";
import { type GrantRules, strictRules } from "./grant-rules.ts";
import { type RuleAddresses, chain, familiesOf, hook } from "./rule-text.ts";

export interface AccessRules extends RuleAddresses {
  readonly bridge: string;
  readonly strict: boolean;
  readonly grants?: GrantRules;
  /** Addresses of the metadata server that only pods may reach. */
  readonly metadata: readonly Ip[];
  /** What guests may reach on the node, such as `tcp/22` or `udp/5000-5010`. Undefined: everything. */
  readonly nodePorts: readonly string[] | undefined;
  /** Whether a policy lists a domain. Its VMs' lookups are redirected to a resolver on the node. */
  readonly hasResolvers?: boolean;
}

const REDIRECTED_LOOKUPS = `ct status dnat meta l4proto { tcp, udp } th dport ${RESOLVER_PORTS.first}-${RESOLVER_PORTS.last} accept`;

/** Whether a rule restricts VMs. Pods are exempt from all such rules. */
export const restrictsAccess = ({ strict, nodePorts, metadata }: AccessRules): boolean =>
  strict || nodePorts !== undefined || metadata.length > 0;

export function accessChains(rules: AccessRules): readonly string[] {
  const { bridge, strict, grants, nodePorts, metadata, ipv6Prefix } = rules;
  const families = familiesOf(rules);
  const fromGuests = [
    `iifname != "${bridge}" accept`,
    ...families.map(({ ip, suffix }) => `${ip} saddr @pods${suffix} accept`),
  ];
  const chains: string[] = [];
  if (metadata.length > 0)
    chains.push(
      chain("on_metadata", [
        ...fromGuests,
        // The clouds also serve DNS and NTP there.
        "udp dport { 53, 123 } accept",
        "tcp dport 53 accept",
        "counter drop",
      ]),
      // This runs before NAT, which may lead the request to a proxy on the node.
      chain("metadata", [
        hook("prerouting", -160),
        ...metadata.map(
          (ip) => `${ipFamily(ip) === 4 ? "ip" : "ip6"} daddr ${ip} goto on_metadata`,
        ),
      ]),
    );
  if (strict)
    chains.push(
      chain("between_guests", [
        hook("forward", -10),
        ...fromGuests,
        ...families.flatMap(({ ip, suffix }) => [
          `${ip} saddr @plain${suffix} accept`,
          `${ip} daddr @plain${suffix} accept`,
        ]),
        ...(grants === undefined ? [] : strictRules(grants, bridge, families)),
        ...families.flatMap(({ ip, suffix, subnets }) =>
          subnets.map(
            (subnet) =>
              `oifname "${bridge}" ${ip} daddr ${subnet} ${ip} daddr != @pods${suffix} counter drop`,
          ),
        ),
      ]),
    );
  if (nodePorts !== undefined)
    chains.push(
      chain("to_node", [
        hook("input", -10),
        ...fromGuests,
        "ct direction reply accept",
        "udp dport 67 accept",
        "icmp type echo-request accept",
        ...(rules.hasResolvers === true ? [REDIRECTED_LOOKUPS] : []),
        "icmpv6 type { echo-request, nd-neighbor-solicit, nd-neighbor-advert } accept",
        ...nodePorts.map(
          (port) =>
            `${port.includes("/") ? port.replace("/", " dport ") : `tcp dport ${port}`} accept`,
        ),
        "counter drop",
      ]),
    );
  // A redirect names a next hop that isolation forbids. IPv6 has no setting that turns redirects off.
  if (ipv6Prefix !== undefined)
    chains.push(
      chain("redirects", [hook("output", -10), `icmpv6 type nd-redirect oifname "${bridge}" drop`]),
    );
  return chains;
}
