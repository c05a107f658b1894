// The rule for a restored store. Each node remembers which node had which block, and reports the blocks that the store has lost.
// Until a node has checked the store, the cluster gives away nothing that this node may have.

import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import type { Block } from "#core/cluster/membership.ts";

/** A block or a single address, with the revision at which the store recorded its owner. */
export interface RecordedBlock extends Block {
  readonly revision: bigint;
}

const idOf = ({ node, epoch, prefix }: Block): string => `${node}@${epoch} ${formatPrefix(prefix)}`;

/** The remembered blocks that the store does not record for the same owner. */
export function blocksWithout<One extends Block>(
  remembered: readonly One[],
  stored: readonly Block[],
): readonly One[] {
  const ids = new Set(stored.map(idOf));
  return remembered.filter((block) => !ids.has(idOf(block)));
}

/** What the store says about the name of a remembered block's owner. */
export interface OwnerFacts {
  /** Of its record or tombstone; 0 without either. */
  readonly epoch: number;
  /** Of the last write of either. */
  readonly revision: bigint;
  /** The operator has said that nothing waits for it. */
  readonly isExcused: boolean;
}

/**
 * What became of a remembered block that the store lacks.
 * - `lost`: the store has never known its owner. No command deletes a node's record, so the store was restored.
 * - `released`: its owner's record is newer than the block. A node rewrites that record when its pool changes.
 * - `open`: the owner may still have it.
 */
export function fateOf(block: RecordedBlock, owner: OwnerFacts): "lost" | "released" | "open" {
  if (owner.epoch < block.epoch) return owner.isExcused ? "released" : "lost";
  return owner.revision > block.revision ? "released" : "open";
}

/** A node's check of the store, or the operator's word in its place. */
export interface Check {
  readonly revision: bigint;
  /** The blocks of other nodes that it remembers, and that the store lacked. */
  readonly lost: readonly Block[];
}

export interface RollCallFacts {
  /** The revision at which the restore was marked, and the nodes that the marker names. */
  readonly marker: { readonly revision: bigint; readonly nodes: readonly string[] };
  readonly nodes: ReadonlyMap<string, { readonly epoch: number; readonly isForgotten: boolean }>;
  readonly checks: ReadonlyMap<string, Check>;
}

export interface RollCall {
  /** The nodes that have yet to check the store. */
  readonly unchecked: readonly string[];
  /** What those nodes may have without the store's knowledge. */
  readonly withheld: readonly { readonly node: string; readonly prefix: Prefix }[];
}

export function rollCall({ marker, nodes, checks }: RollCallFacts): RollCall {
  const checkedAt = (node: string): bigint => checks.get(node)?.revision ?? 0n;
  // Forgetting an earlier machine of the same name says nothing about a later one.
  function isAwaited(node: string, epoch = 0): boolean {
    const record = nodes.get(node);
    const isGone = record?.isForgotten === true && record.epoch >= epoch;
    return !isGone && checkedAt(node) < marker.revision;
  }
  const withheld = [...checks.values()].flatMap(({ revision, lost }) =>
    lost.filter(({ node, epoch }) => isAwaited(node, epoch) && checkedAt(node) < revision),
  );
  const listed = [...marker.nodes, ...nodes.keys()].filter((node) => isAwaited(node));
  return { unchecked: [...new Set([...listed, ...withheld.map(({ node }) => node)])], withheld };
}
