// The configuration of the dnsmasq that resolves one policy's domains and adds their addresses to the kernel's sets. Pure.

import { allDomains, bareDomain, domainsOf, isWithin } from "#core/policy/domains.ts";
import type { Policy } from "#core/policy/policy.ts";
import { domainSets } from "./domain-sets.ts";
import type { PolicyRules } from "./rule-parts.ts";

/** Seconds. A VM looks a name up again well before the broker forgets its address. */
const LONGEST_TTL = 300;
const MAX_OPEN_QUERIES = 1_024;

export function dnsmasqConfig(rules: PolicyRules, policy: Policy, port: number): string {
  const { dnsServers, resolverAddresses } = rules;
  const own = domainsOf(policy);
  const all = allDomains(rules.policies);
  const allowsAllNames = policy.out.some(
    ({ target, service }) =>
      target.kind === "dns" &&
      service?.protocol !== "icmp" &&
      (service?.ports === undefined || (service.ports[0] <= 53 && service.ports[1] >= 53)),
  );
  const forwarding = allowsAllNames
    ? dnsServers.map((server) => `server=${server}`)
    : [
        // Every other name does not exist.
        "address=/#/",
        ...own.flatMap((domain) => dnsServers.map((one) => `server=/${bareDomain(domain)}/${one}`)),
      ];
  // dnsmasq uses only the line of the longest matching domain.
  const filling = all
    .filter((name) => own.some((domain) => isWithin(name, domain)))
    .map((name) => {
      const sets = all
        .filter((domain) => isWithin(name, domain))
        .flatMap((domain) => ([4, 6] as const).map((family) => setSpec(domain, family)));
      return `nftset=/${bareDomain(name)}/${sets.join(",")}`;
    });
  return [
    `port=${port}`,
    ...resolverAddresses.map((ip) => `listen-address=${ip}`),
    "bind-dynamic",
    "no-resolv",
    "no-hosts",
    // An answer from the cache would not fill the sets.
    "cache-size=0",
    `max-ttl=${LONGEST_TTL}`,
    `dns-forward-max=${MAX_OPEN_QUERIES}`,
    ...forwarding,
    ...filling,
    "",
  ].join("\n");
}

function setSpec(domain: string, family: 4 | 6): string {
  const { answers } = domainSets(domain, family);
  return [family, answers.family, answers.table, answers.set].join("#");
}
