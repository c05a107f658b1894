// The rules for a policy's domains: lookups go to the policy's resolver, and connections to the addresses that it returned.

import { type Ip, ipFamily } from "#core/address/address.ts";
import { singlePrefix } from "#core/address/prefix.ts";
import { internetRanges } from "#core/policy/internet.ts";
import { OPEN, type Policy } from "#core/policy/policy.ts";
import { type DomainSets, domainSets } from "./domain-sets.ts";
import { FAMILIES, type PolicyRules, rangeSet, serviceMatch, within } from "./rule-parts.ts";

const DNS_TRANSPORT = "meta l4proto { tcp, udp }";

/** They end the policy's `out_` chain. */
export function domainRules(rules: PolicyRules, name: string, policy: Policy): readonly string[] {
  const port = rules.resolverPorts.get(name);
  if (port === undefined) return [];
  return [
    ...rules.resolverAddresses.map(
      (address) => `${ipOf(address)} daddr ${address} ${DNS_TRANSPORT} th dport ${port} return`,
    ),
    // An answer opens neither the node nor a private address.
    `oif 0 goto refuse_${name}`,
    ...FAMILIES.map(
      ({ family, ip }) =>
        `ct reply ${ip} saddr != ${rangeSet(internetRanges(family, rules.internal))} goto refuse_${name}`,
    ),
    ...answerRules(policy, "answers"),
    `ct status confirmed goto known_${name}`,
    ...answerRules(policy, "recent"),
  ];
}

export const answerRules = ({ out }: Policy, kind: keyof DomainSets): readonly string[] =>
  out.flatMap(({ target, service }) =>
    FAMILIES.flatMap(({ family, ip }) =>
      target.kind === "domain"
        ? `${serviceMatch(service, "reply proto-src")}ct reply ${ip} saddr @${domainSets(target.name, family)[kind].set} return`
        : [],
    ),
  );

/** It runs before the host's own NAT, which may lead to a Service's DNS server. */
export function lookupRules({ bridge, defaultPolicy }: PolicyRules): readonly string[] {
  return [
    "type nat hook prerouting priority -105; policy accept;",
    `iifname != "${bridge}" accept`,
    ...FAMILIES.flatMap(({ family, ip }) => [
      `${ip} saddr vmap @askers${family}`,
      ...(defaultPolicy === OPEN
        ? []
        : [`${ip} saddr != @free${family} goto resolve_${defaultPolicy}`]),
    ]),
  ];
}

export function redirectRules(rules: PolicyRules, name: string): readonly string[] {
  const port = rules.resolverPorts.get(name);
  return (port === undefined ? [] : rules.resolverAddresses).flatMap((address) => {
    const [family, ip] = [ipFamily(address), ipOf(address)];
    const to = family === 4 ? address : `[${address}]`;
    return within(rules.dnsServers.map(singlePrefix), family).map(
      (servers) =>
        `${ip} daddr ${servers} ${DNS_TRANSPORT} th dport 53 dnat ${ip} to ${to}:${port}`,
    );
  });
}

/** Only redirected lookups reach a resolver. */
export const resolverGuards = ({
  resolverAddresses,
  resolverPorts,
}: PolicyRules): readonly string[] =>
  (resolverPorts.size === 0 ? [] : resolverAddresses).map(
    (address) =>
      `${ipOf(address)} daddr ${address} ${DNS_TRANSPORT} th dport { ${[...resolverPorts.values()].join(", ")} } ct status & dnat == 0 iifname != "lo" counter drop`,
  );

const ipOf = (address: Ip): string => (ipFamily(address) === 4 ? "ip" : "ip6");
