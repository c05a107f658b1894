// The sets of addresses to which a listed domain has resolved. All policies with that domain share them.

import { hash } from "node:crypto";
import type { Family } from "#core/address/address.ts";
import { POLICY_TABLE, type PolicyElement, type PolicySet } from "#broker/node/policy-sets.ts";
import type { ElementChange, NftSets } from "#broker/node/port-kernel.ts";

/** Addresses of one domain and family between two calls of {@link ageAnswers}. Further answers open nothing. */
const MAX_ANSWERS = 4_096;
const MAX_KNOWN = 16_384;

export interface DomainSets {
  /** dnsmasq adds to it. A lookup cannot extend an element's timeout, so the broker ages the elements. */
  readonly answers: PolicySet;
  /** The answers of the period before. */
  readonly recent: PolicySet;
  /** All earlier answers. They pass only the connections that are open already. */
  readonly known: PolicySet;
}

export function domainSets(domain: string, family: Family): DomainSets {
  const id = hash("sha256", domain).slice(0, 16);
  const named = (kind: string): PolicySet => ({
    ...POLICY_TABLE,
    set: `${kind}${family}_${id}`,
    type: [`ipv${family}_addr`],
  });
  return {
    answers: { ...named("answers"), size: MAX_ANSWERS },
    recent: named("recent"),
    known: named("known"),
  };
}

export const isAnswerSet = (set: string): boolean => set.startsWith("answers");

export const setsOfDomains = (domains: readonly string[]): readonly PolicySet[] =>
  pairsOf(domains).flatMap(({ answers, recent, known }) => [answers, recent, known]);

/** What the kernel has now, so that it outlasts a replacement of the table. */
export const domainElements = (
  sets: Pick<NftSets, "keys">,
  domains: readonly string[],
): readonly PolicyElement[] =>
  setsOfDomains(domains).flatMap((set) => (sets.keys(set) ?? []).map((key) => ({ set, key })));

/** An answer passes new connections until the second call after its last lookup. */
export function ageAnswers(
  sets: Pick<NftSets, "keys" | "change">,
  domains: readonly string[],
): void {
  const changes = pairsOf(domains).flatMap(({ answers, recent, known }): ElementChange[] => {
    const fresh = new Set(sets.keys(answers));
    const stale = (set: PolicySet) => (sets.keys(set) ?? []).filter((key) => !fresh.has(key));
    return [
      { op: "add", set: known, keys: [...fresh] },
      { op: "add", set: recent, keys: [...fresh] },
      { op: "delete", set: answers, keys: [...fresh] },
      { op: "delete", set: recent, keys: stale(recent) },
      { op: "delete", set: known, keys: stale(known).slice(MAX_KNOWN - fresh.size) },
    ];
  });
  sets.change(changes);
}

const pairsOf = (domains: readonly string[]): readonly DomainSets[] =>
  domains.flatMap((domain) => [domainSets(domain, 4), domainSets(domain, 6)]);
