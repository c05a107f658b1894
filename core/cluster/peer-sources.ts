// Which source prefixes of VMs the cluster routes, so that a prefix stays reachable when its VM migrates.

import { type Prefix, containsPrefix, overlaps } from "#core/address/prefix.ts";

interface Listed {
  readonly node: string;
  readonly prefix: Prefix;
}

/**
 * Each node's prefixes, without those that are nested with another node's or overlap the cluster's ranges. Clones of one image often
 * have the same private network, which no route can tell apart.
 */
export function uniqueSources(
  listed: readonly Listed[],
  ranges: readonly Prefix[],
): ReadonlyMap<string, readonly Prefix[]> {
  // In this order, the prefixes inside another one follow it.
  const sorted = listed.toSorted(
    ({ prefix: one }, { prefix: other }) =>
      Number(one.base - other.base) || one.length - other.length,
  );
  const groups: [Listed, ...Listed[]][] = [];
  for (const one of sorted) {
    const group = groups.at(-1);
    if (group !== undefined && containsPrefix(group[0].prefix, one.prefix)) group.push(one);
    else groups.push([one]);
  }
  const unique = groups
    .filter(([outer, ...inner]) => inner.every(({ node }) => node === outer.node))
    .map(([outer]) => outer)
    .filter(({ prefix }) => !ranges.some((range) => overlaps(range, prefix)));
  const byNode = Map.groupBy(unique, ({ node }) => node);
  return new Map([...byNode].map(([node, own]) => [node, own.map(({ prefix }) => prefix)]));
}
