// Whether a node that takes its addresses block by block needs more of them, or has some too many. Pure: what is in use goes in.

/** A block beside the node's first, which always stays; on Volcengine the addresses of an interface. */
export interface FurtherBlock {
  /** CIDR notation, or the interface's ID. */
  readonly name: string;
  /** Addresses that it can give. */
  readonly size: number;
  /** Nobody has one of them, and none was given away for a while. */
  readonly isUnused: boolean;
}

export interface PoolUse {
  /** The available addresses of all blocks. */
  readonly free: number;
  /** In the order in which they are used up. */
  readonly blocks: readonly FurtherBlock[];
  /** Somebody was refused an address a short while ago, and may come again. */
  readonly isDry: boolean;
}

/** So many blocks more, or these back; undefined: all is well. */
export type Growth = { readonly take: number } | { readonly giveBack: readonly string[] };

/**
 * Grows by a block when fewer than `warm` addresses are free, and gives back an unused one when twice as many are free without it: demand
 * must change by more than the warm ones before the one follows the other. A node that was caught dry doubles its blocks, since each
 * change in the cloud takes longer than many pods do.
 */
export function nextGrowth({ free, blocks, isDry }: PoolUse, warm: number): Growth | undefined {
  if (free < warm) return { take: isDry ? blocks.length + 1 : 1 };
  let left = free;
  const giveBack: string[] = [];
  for (const { name, size, isUnused } of blocks.toReversed()) {
    if (!isUnused || left - size < 2 * warm) continue;
    giveBack.push(name);
    left -= size;
  }
  return giveBack.length > 0 ? { giveBack } : undefined;
}
