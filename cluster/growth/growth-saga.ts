// How a block comes to a node and leaves it, step by step. Each step can be repeated: whoever finds a block halfway, as store and
// pool.json have it, goes on from there.

import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { addBlocks, closeBlocks, forgetBlocks, openBlocks } from "#core/holdings/changes.ts";
import { type Holdings, furtherPrefixes, isInService } from "#core/holdings/holdings.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { machineOf } from "#cluster/machine-record.ts";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { KnownBlock } from "#cluster/registration.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import {
  type NamedMember,
  freeBlocks,
  furtherBlocks,
  markLeaving,
  restoreBlocks,
} from "./further-blocks.ts";

/** pool.json of the node. */
export interface PoolRecord {
  read(): Promise<PoolFile>;
  /** Resolves when the broker gives addresses as the file says. */
  change(change: (holdings: Holdings) => Holdings): Promise<unknown>;
}

export interface Growing {
  readonly central: CentralStore;
  readonly member: NamedMember;
  readonly record: PoolRecord;
  readonly hands: CloudHands;
  /** Nobody has an address of it, none is offered, and none rests. */
  readonly isUnused: (block: Prefix) => boolean;
  readonly signal: AbortSignal;
}

/** What another request for the same block will not get over. */
const REFUSED = ["cloud-conflict", "cloud-limit"];

/**
 * The node gives addresses of these blocks, which the store has as its own. One that the cloud refuses is free again or, as long as
 * somebody has an address of it, gives no others. Throws the refusal.
 */
export async function join(growing: Growing, blocks: readonly Prefix[]): Promise<void> {
  const { record, hands, signal } = growing;
  await record.change((before) => addBlocks(before, blocks));
  const refusal = await hands
    .give(await machineWith(growing, blocks), signal)
    .then(() => undefined, refusalOf);
  const there = await onMachine(growing, blocks);
  await record.change((before) => openBlocks(before, there));
  const lacking = blocks.filter((block) => !there.includes(block));
  if (lacking.length === 0) return;
  await part(growing, await close(growing, lacking));
  throw refusal ?? unlike(lacking, "is not");
}

function refusalOf(thrown: unknown): BrokerError {
  if (thrown instanceof BrokerError && REFUSED.includes(thrown.code)) return thrown;
  throw thrown;
}

/** Answers with those that are gone: where somebody has just got an address, the block stays. */
export async function leave(
  growing: Growing,
  blocks: readonly Prefix[],
): Promise<readonly Prefix[]> {
  const going = await close(growing, blocks);
  const staying = blocks.filter((block) => !going.includes(block));
  if (staying.length > 0) await growing.record.change((before) => openBlocks(before, staying));
  await part(growing, going);
  return going;
}

/** Nobody gets an address of them any more; answers with those of which nobody has one. */
async function close(
  { record, isUnused }: Growing,
  blocks: readonly Prefix[],
): Promise<readonly Prefix[]> {
  await record.change((before) => closeBlocks(before, blocks));
  return blocks.filter(isUnused);
}

/** From closed to free. */
async function part(growing: Growing, blocks: readonly Prefix[]): Promise<void> {
  if (blocks.length === 0) return;
  const { central, member } = growing;
  await markLeaving(central, member, blocks);
  await takeAway(growing, blocks);
  await freeBlocks(central, member, blocks);
}

/** From the machine, and then from pool.json. */
async function takeAway(growing: Growing, blocks: readonly Prefix[]): Promise<void> {
  if (blocks.length === 0) return;
  const { record, hands, signal } = growing;
  // What is on its way to the cloud may still arrive there: only a block that joins again, or is taken away, is certain.
  await hands.take(await machineWith(growing, blocks), signal);
  const left = await onMachine(growing, blocks);
  if (left.length > 0) throw unlike(left, "is still");
  await record.change((before) => forgetBlocks(before, blocks));
}

/**
 * Brings every block to where it was going. `certain`: blocks that this process has seen on the machine itself; the others are looked
 * for, so that one that was taken from it by hand comes back.
 */
export async function resume(growing: Growing, certain: ReadonlySet<string>): Promise<void> {
  const { central, member, record, isUnused } = growing;
  const holdings = holdingsOf(await record.read());
  const stored = await furtherBlocks(central, member);
  const open = new Set(furtherPrefixes(holdings, isInService).map(formatPrefix));
  const isOpen = (prefix: Prefix): boolean => open.has(formatPrefix(prefix));
  const known = new Set(stored.map(({ prefix }) => formatPrefix(prefix)));
  const unknown = furtherPrefixes(holdings).filter((prefix) => !known.has(formatPrefix(prefix)));
  // Of one that was joining or leaving nobody has an address here: it may be another node's by now.
  const forgotten = unknown.filter((prefix) => isOpen(prefix) || !isUnused(prefix));
  await takeAway(
    growing,
    unknown.filter((prefix) => !forgotten.includes(prefix)),
  );
  if (forgotten.length > 0) await restoreBlocks(central, member, forgotten);
  // Where it is otherwise the store was put back to an earlier time.
  const isGoing = (block: KnownBlock): boolean =>
    block.leaving && !isOpen(block.prefix) && isUnused(block.prefix);
  const going = stored.filter(isGoing).map(({ prefix }) => prefix);
  await part(growing, going);
  const staying = [
    ...forgotten,
    ...stored.filter((block) => !isGoing(block)).map(({ prefix }) => prefix),
  ];
  const halfway = staying.filter((prefix) => !isOpen(prefix));
  const unseen = staying.filter((prefix) => isOpen(prefix) && !certain.has(formatPrefix(prefix)));
  for (const some of [unseen, halfway]) if (some.length > 0) await join(growing, some);
}

async function machineWith({ member, record }: Growing, blocks: readonly Prefix[]) {
  const { machine } = machineOf(await record.read());
  if (machine === undefined)
    throw new BrokerError(
      "unsupported",
      `${member.node} has no machine in a cloud that init set up`,
      {
        hint: "blocks are taken on demand where cocoon-net init made the node's pool",
      },
    );
  return { node: member.node, machine, eniIDs: [], blocks: blocks.map(formatPrefix) };
}

/** Those of the blocks that the cloud says the machine has. */
async function onMachine(growing: Growing, blocks: readonly Prefix[]): Promise<readonly Prefix[]> {
  const machine = await machineWith(growing, blocks);
  const { holds } = await growing.hands.look(machine, growing.signal);
  return blocks.filter((block) => holds.includes(formatPrefix(block)));
}

const unlike = (blocks: readonly Prefix[], how: string): BrokerError =>
  new BrokerError(
    "cloud-unavailable",
    `the cloud says that ${blocks.map(formatPrefix).join(" ")} ${how} on this machine`,
    { hint: "the broker retries; find out what else changes the machine's alias ranges" },
  );
