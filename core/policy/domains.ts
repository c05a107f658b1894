// The domains in policies. A domain includes its subdomains.

import type { Policy } from "./policy.ts";

/** The node's ports on which the resolvers listen, one for each policy with a domain. They lie below the ephemeral ports. */
export const RESOLVER_PORTS = { first: 15_300, last: 15_811 } as const;

export const domainsOf = ({ out }: Policy): readonly string[] => [
  ...new Set(out.flatMap(({ target }) => (target.kind === "domain" ? target.name : []))),
];

export const allDomains = (policies: ReadonlyMap<string, Policy>): readonly string[] =>
  [...new Set([...policies.values()].flatMap(domainsOf))].toSorted();

/** A top-level domain is written with its final dot. */
export const bareDomain = (domain: string): string => domain.replace(/\.$/, "");

export const isWithin = (name: string, domain: string): boolean =>
  `.${bareDomain(name)}`.endsWith(`.${bareDomain(domain)}`);
