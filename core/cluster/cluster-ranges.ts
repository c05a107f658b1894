// What a cluster's ranges must be like, how much of them is in use, and whom a change of them would leave outside.

import {
  type Prefix,
  containsPrefix,
  formatPrefix,
  outermost,
  overlaps,
  prefixAddress,
  prefixOf,
} from "#core/address/prefix.ts";
import { type SubnetFault, subnetFault } from "#core/address/node-subnet.ts";
import type { ClusterRanges } from "./choose-subnet.ts";
import type { Block } from "./membership.ts";

/** Why no node could live in these ranges as they are meant; undefined when all is well. */
export function rangesFault({
  parents,
  prefixLength,
  reserved,
}: ClusterRanges): SubnetFault | undefined {
  for (const [index, parent] of parents.entries()) {
    const text = formatPrefix(parent);
    const fault = subnetFault(parent);
    if (fault !== undefined) return { ...fault, reason: `${text} ${fault.reason}` };
    if (parent.length > prefixLength)
      return {
        reason: `${text} is smaller than a node's block, a /${prefixLength}`,
        hint: `choose a prefix length from ${parent.length} to 30`,
      };
    const other = parents.slice(index + 1).find((one) => overlaps(one, parent));
    if (other !== undefined)
      return { reason: `${text} overlaps ${formatPrefix(other)}`, hint: "name each range once" };
  }
  const stray = reserved.find((block) => !parents.some((parent) => overlaps(parent, block)));
  if (stray === undefined) return undefined;
  return {
    reason: `${formatPrefix(stray)} is reserved, but lies in none of the ranges`,
    hint: "leave it out: nodes get nothing outside the ranges",
  };
}

/** Of one range, counted in blocks of a node's usual size. */
export interface RangeUse {
  readonly range: Prefix;
  /** Without those that are reserved. */
  readonly blocks: number;
  readonly taken: number;
}

/** A block of which a part is taken or reserved counts as a whole: no node can get it. */
export function useOfRanges(
  { parents, prefixLength, reserved }: ClusterRanges,
  taken: readonly Prefix[],
): readonly RangeUse[] {
  const blocksOf = ({ length }: Prefix): number => 2 ** (prefixLength - length);
  const countIn = (range: Prefix, prefixes: readonly Prefix[]): number =>
    outermost(prefixes.map((one) => wholeBlock(one, prefixLength)))
      .filter((one) => overlaps(one, range))
      .reduce((sum, one) => sum + blocksOf(one.length < range.length ? range : one), 0);
  return parents.map((range) => {
    const setAside = countIn(range, reserved);
    return {
      range,
      blocks: blocksOf(range) - setAside,
      taken: countIn(range, [...reserved, ...taken]) - setAside,
    };
  });
}

const wholeBlock = (prefix: Prefix, length: number): Prefix =>
  prefix.length > length ? prefixOf(prefixAddress(prefix), length) : prefix;

/** Blocks that were where nodes belong before, and would not be after. */
export const strandedBy = (
  before: ClusterRanges,
  after: ClusterRanges,
  blocks: readonly Block[],
): readonly Block[] =>
  blocks.filter(({ prefix }) => belongs(before, prefix) && !belongs(after, prefix));

const belongs = ({ parents, reserved }: ClusterRanges, block: Prefix): boolean =>
  parents.some((parent) => containsPrefix(parent, block)) &&
  !reserved.some((one) => overlaps(one, block));
