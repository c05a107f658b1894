// Which block of the cluster's ranges a node gets that names none.

import { ipFromNumber } from "#core/address/address.ts";
import { type Prefix, prefixLast, prefixSize } from "#core/address/prefix.ts";
import { nextFree } from "#core/space/pool.ts";
import { Space } from "#core/space/space.ts";

export interface ClusterRanges {
  /** All of one family, none of them overlapping. */
  readonly parents: readonly Prefix[];
  /** Of every node's subnet. */
  readonly prefixLength: number;
  /** Never given to a node. */
  readonly reserved: readonly Prefix[];
  /** Given to a node only when no other block is free. */
  readonly spared?: readonly Prefix[];
}

/**
 * The first free block behind the place that the node's name stands for: the same node tends to get the same block again, and
 * nodes that come together seldom want the same one. Undefined when none is free.
 */
export function chooseSubnet(
  ranges: ClusterRanges,
  node: string,
  taken: readonly Prefix[],
): Prefix | undefined {
  const { spared = [] } = ranges;
  const others = spared.length > 0 ? firstFree(ranges, node, [...taken, ...spared]) : undefined;
  return others ?? firstFree(ranges, node, taken);
}

function firstFree(
  { parents, prefixLength, reserved }: ClusterRanges,
  node: string,
  taken: readonly Prefix[],
): Prefix | undefined {
  const space = new Space();
  // The large ones first: whatever lies inside one of them is taken already.
  for (const prefix of [...taken, ...reserved].toSorted((one, other) => one.length - other.length))
    space.take(prefix);
  const ranges = parents.map((parent) => ({
    family: parent.family,
    subnet: parent,
    first: parent.base,
    last: prefixLast(parent),
    exclude: [],
  }));
  const addresses = parents.reduce((sum, parent) => sum + prefixSize(parent), 0n);
  let offset = addresses === 0n ? 0n : (hashOf(node) * addresses) >> HASH_BITS;
  for (const [index, parent] of parents.entries()) {
    if (offset < prefixSize(parent)) {
      const after = ipFromNumber(parent.family, parent.base + offset);
      const set = [...ranges.slice(index), ...ranges.slice(0, index)];
      return nextFree(set, prefixLength, after, space);
    }
    offset -= prefixSize(parent);
  }
  return undefined;
}

const HASH_BITS = 32n;

/** FNV-1a, its bits mixed once more: names of nodes differ in their last letters. */
function hashOf(text: string): bigint {
  let hash = 0x811c9dc5;
  for (let index = 0; index < text.length; index++)
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return BigInt((hash ^ (hash >>> 16)) >>> 0);
}
