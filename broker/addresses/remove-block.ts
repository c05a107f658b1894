// Removes a block from a serving node's pool. The block is marked as draining in pool.json and allocates nothing more.
// Once it is unused, block-remover.ts detaches it in the cloud, frees it in the store, and deletes it from pool.json.

import type { RemovalAnswer, RemovalRequest } from "#api/blocks.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { poolSize } from "#core/space/pool.ts";
import { drainBlock } from "#core/holdings/changes.ts";
import { furtherBlock, furtherPrefixes, isBeingRemoved } from "#core/holdings/holdings.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { detach } from "./attach.ts";
import {
  type BlockNode,
  beginWork,
  isUnused,
  joinedNow,
  leasedIn,
  movedFrom,
  reservedIn,
} from "./block-node.ts";
import { listFirst } from "#core/first-few.ts";
import { parseBlock } from "./new-block.ts";

/** Addresses that one message names. */
const SHOWN = 8;

export async function removeBlock(
  node: BlockNode,
  { subnet: text, dryRun = false }: RemovalRequest,
): Promise<RemovalAnswer> {
  const block = parseBlock(text);
  const subnet = formatPrefix(block);
  refuseImpossible(node, await node.owner.read(), block);
  joinedNow(node);
  if (!dryRun) await node.owner.change((before) => drainBlock(before, block));
  const removed = dryRun ? isUnused(node, block) : await detachDrained(node, block);
  const size = Number(poolSize(node.addresses.pool.sets.flat()));
  const [leased, moved] = [leasedIn(node, block), movedFrom(node, block)];
  return { subnet, dryRun, removed, leased, ...(moved.length > 0 && { moved }), size };
}

function refuseImpossible(node: BlockNode, file: PoolFile, block: Prefix): void {
  const subnet = formatPrefix(block);
  const added = furtherPrefixes(holdingsOf(file)).map(formatPrefix);
  if (subnet === file.subnet)
    throw new BrokerError("invalid-request", `${subnet} is the node's own subnet`, {
      hint: "only added blocks can be removed; cocoon-net teardown removes the whole node",
    });
  if (!added.includes(subnet))
    throw new BrokerError("unknown-lease", `this node's pool has no block ${subnet}`, {
      hint: `its added blocks: ${added.join(", ") || "none"}`,
    });
  const reserved = reservedIn(node, block);
  if (reserved !== undefined)
    throw new BrokerError("object-in-use", `${reserved} of ${subnet} is reserved`, {
      hint: `run cocoon-net reserve --remove ${reserved} first`,
    });
}

/** Returns whether the block is gone. */
export async function detachDrained(node: BlockNode, block: Prefix): Promise<boolean> {
  using work = beginWork(node);
  const held = furtherBlock(holdingsOf(await node.owner.read()), block);
  if (held === undefined || !isBeingRemoved(held) || !isUnused(node, block)) return false;
  if ((await detach(work, [block])).length === 0) return false;
  node.telemetry.record({ event: "pool.shrunk", blocks: [formatPrefix(block)] });
  return true;
}

export function drainingText(node: BlockNode, blocks: readonly Prefix[]): string | undefined {
  const texts = blocks.map((block) => {
    const subnet = formatPrefix(block);
    const leased = leasedIn(node, block);
    const moved = movedFrom(node, block);
    let wait = "its last addresses have cooled down and none is reserved";
    if (leased.length > 0) wait = `the leases of ${listFirst(leased, SHOWN)} end`;
    else if (moved.length > 0)
      wait = `the addresses that moved to other nodes are back: ${listFirst(moved, SHOWN)}`;
    return `${subnet} is draining and is removed when ${wait}; to keep it, run cocoon-net pool add ${subnet}`;
  });
  return texts.join(". ") || undefined;
}
