// Removes a block from a serving node's pool. The block is marked as draining in pool.json and allocates nothing more.
// Once it is unused, a task detaches it in the cloud, frees it in the store, and deletes it from pool.json.

import type { RemovalAnswer, RemovalRequest } from "#api/blocks.ts";
import type { Ip } from "#core/address/address.ts";
import { type Prefix, containsIp, formatPrefix } from "#core/address/prefix.ts";
import { BrokerError, inWords } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { poolSize } from "#core/space/pool.ts";
import { SECOND } from "#core/time.ts";
import { closeBlocks, drainBlock, forgetBlocks, openBlocks } from "#core/holdings/changes.ts";
import { furtherBlock, furtherPrefixes, isBeingRemoved } from "#core/holdings/holdings.ts";
import { takenIn } from "#core/holdings/use.ts";
import { freeBlocks, furtherBlocks, markLeaving } from "#cluster/growth/further-blocks.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { cloudMachine, joinedNow } from "./add-block.ts";
import type { Exclusively } from "#core/one-at-a-time.ts";
import type { ClusterPart } from "./join-cluster.ts";
import { parseBlock } from "./new-block.ts";
import type { GrowingNode } from "./node-grower.ts";

type Node = GrowingNode & {
  readonly signal: AbortSignal;
  readonly services: { readonly ledger: Pick<Ledger, "leases" | "reservations"> };
};
type Membership = Pick<ClusterPart, "joined" | "view">;

export interface BlockRemover extends Keeper {
  readonly remove: (request: RemovalRequest) => Promise<RemovalAnswer>;
}

const [DRAINING, FAILED] = ["draining-block", "block-removal"] as const;
/** Between two checks while a block drains. The end of an offer is no commit, so nothing else reports it. */
const WHILE_DRAINING = 2 * SECOND;
/** Addresses that one message names. */
const SHOWN = 8;

/** `exclusively` keeps other changes of the node's blocks away. */
export function blockRemover(
  node: Node,
  membership: Membership | undefined,
  exclusively: Exclusively,
): BlockRemover {
  const { served, health } = node;
  const draining = (): readonly Prefix[] =>
    furtherPrefixes(holdingsOf(served.recorded), isBeingRemoved);
  const keeper = createKeeper({
    name: "block-removal",
    trouble: (error) => health.warn(FAILED, `a drained block is not removed: ${inWords(error)}`),
    recovered: () => health.clear(FAILED),
    async look() {
      if (draining().length === 0) return undefined;
      health.warn(DRAINING, () => drainingText(node, draining()));
      for (const block of draining())
        if (isUnused(node, membership, block))
          await exclusively(() => finish(node, membership, block));
      return WHILE_DRAINING;
    },
  });
  return {
    ...keeper,
    remove: (request) =>
      exclusively(() => remove(node, membership, request)).finally(() => keeper.touch()),
  };
}

async function remove(
  node: Node,
  membership: Membership | undefined,
  { subnet: text, dryRun = false }: RemovalRequest,
): Promise<RemovalAnswer> {
  const block = parseBlock(text);
  const subnet = formatPrefix(block);
  const record = node.owner;
  refuseImpossible(node, await record.read(), block);
  if (membership !== undefined) joinedNow(membership);
  if (!dryRun) await record.change((before) => drainBlock(before, block));
  const removed = dryRun
    ? isUnused(node, membership, block)
    : await finish(node, membership, block);
  const size = Number(poolSize(node.pool.sets.flat()));
  return { subnet, dryRun, removed, leased: leasedIn(node, block), size };
}

function refuseImpossible({ services }: Node, file: PoolFile, block: Prefix): void {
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
  const reserved = [...services.ledger.reservations.all()].find(({ ip }) => containsIp(block, ip));
  if (reserved !== undefined)
    throw new BrokerError("object-in-use", `${reserved.ip} of ${subnet} is reserved`, {
      hint: `run cocoon-net reserve --remove ${reserved.ip} first`,
    });
}

const leasedIn = ({ services }: Node, block: Prefix): Ip[] =>
  Iterator.from(services.ledger.leases())
    .filter(({ ip, state }) => state === "leased" && containsIp(block, ip))
    .map(({ ip }) => ip)
    .toArray();

/** Where another node can get the block next, its addresses must also have cooled down. */
function isUnused(node: Node, membership: Membership | undefined, block: Prefix): boolean {
  const { ledger } = node.services;
  if (takenIn(ledger.space, block) === 0) return true;
  if (membership !== undefined || machineOf(node.served.recorded).machine !== undefined)
    return false;
  const isReserved = [...ledger.reservations.all()].some(({ ip }) => containsIp(block, ip));
  return !isReserved && leasedIn(node, block).length === 0;
}

/** Returns whether the block is gone. Each step can be repeated, and pool.json names the block until the last one. */
async function finish(
  node: Node,
  membership: Membership | undefined,
  block: Prefix,
): Promise<boolean> {
  const subnet = formatPrefix(block);
  const joined = membership && joinedNow(membership);
  const signal = AbortSignal.any([node.signal, joined?.ended ?? node.signal]);
  const record = node.owner;
  const file = await record.read();
  const held = furtherBlock(holdingsOf(file), block);
  if (!held || !isBeingRemoved(held) || !isUnused(node, membership, block)) return false;
  await record.change((before) => closeBlocks(before, [block]));
  if (!isUnused(node, membership, block)) {
    await record.change((before) => openBlocks(before, [block]));
    return false;
  }
  if (joined === undefined) await detach(file, block, signal);
  else {
    const member = { ...joined.member, node: file.nodeName };
    const own = (await furtherBlocks(joined.central, member))
      .map(({ prefix }) => prefix)
      .filter((prefix) => formatPrefix(prefix) === subnet);
    await markLeaving(joined.central, member, own);
    await detach(file, block, signal);
    await freeBlocks(joined.central, member, own);
  }
  await record.change((before) => forgetBlocks(before, [block]));
  node.telemetry.record({ event: "pool.shrunk", blocks: [subnet] });
  return true;
}

async function detach(file: PoolFile, block: Prefix, signal: AbortSignal): Promise<void> {
  if (machineOf(file).machine === undefined) return;
  using cloud = openCloudHands();
  const machine = cloudMachine(file, block);
  await cloud.take(machine, signal);
  if ((await cloud.look(machine, signal)).holds.length > 0)
    throw new BrokerError(
      "cloud-unavailable",
      `the cloud still shows ${formatPrefix(block)} on this machine`,
      { hint: "the broker retries; find out what else changes the machine's alias ranges" },
    );
}

function drainingText(node: Node, blocks: readonly Prefix[]): string | undefined {
  const texts = blocks.map((block) => {
    const subnet = formatPrefix(block);
    const leased = leasedIn(node, block);
    const more = leased.length > SHOWN ? ` and ${leased.length - SHOWN} more` : "";
    const wait =
      leased.length === 0
        ? "its last addresses have cooled down and none is reserved"
        : `the leases of ${leased.slice(0, SHOWN).join(", ")}${more} end`;
    return `${subnet} is draining and is removed when ${wait}; to keep it, run cocoon-net pool add ${subnet}`;
  });
  return texts.join(". ") || undefined;
}
