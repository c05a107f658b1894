// The one way in which a block comes to the node and leaves it, for `pool add`, `pool remove` and growth. The store and the cloud are
// optional steps. Each step can be repeated, and pool.json names the block for as long as the cloud may have it.

import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { BrokerError, type ErrorCode } from "#core/errors.ts";
import {
  addBlocks,
  closeBlocks,
  forgetBlocks,
  keepBlock,
  openBlocks,
} from "#core/holdings/changes.ts";
import {
  type Holdings,
  furtherPrefixes,
  isBeingRemoved,
  isInService,
  isSamePrefix,
} from "#core/holdings/holdings.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import {
  type NamedMember,
  freeBlocks,
  furtherBlocks,
  markLeaving,
  restoreBlocks,
} from "#cluster/growth/further-blocks.ts";
import { machineOf } from "#cluster/machine-record.ts";
import type { CloudHands, NodeMachine } from "#cluster/reclaim/cloud-hands.ts";
import type { KnownBlock } from "#cluster/registration.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { AddressOwner } from "./owner.ts";

export interface StoreMember {
  readonly central: CentralStore;
  readonly member: NamedMember;
}

export interface BlockWork {
  readonly owner: Pick<AddressOwner, "read" | "change">;
  readonly store: StoreMember | undefined;
  /** Used where init has set up the node's machine in a cloud. */
  readonly hands: CloudHands;
  /** Whether the block may leave the node. */
  readonly isUnused: (block: Prefix) => boolean;
  readonly signal: AbortSignal;
}

/** Another request for the same block would get the same answer. */
const REFUSED: readonly ErrorCode[] = ["cloud-conflict", "cloud-limit"];
const RETRIES = "the broker retries; find out what else changes the machine's alias ranges";

/**
 * Opens blocks that the store, if there is one, already records for this node. A block that the cloud refuses is released again, or
 * stays closed while one of its addresses is in use. Throws the refusal. `isKept`: an operator adds them.
 */
export async function attach(
  work: BlockWork,
  blocks: readonly Prefix[],
  isKept = false,
): Promise<void> {
  const { owner, store, hands, signal } = work;
  const machine = machineWith(await owner.read(), blocks);
  await owner.change((before) => {
    const added = (machine === undefined ? openBlocks : addBlocks)(before, blocks);
    return isKept ? blocks.reduce(keepBlock, added) : added;
  });
  if (machine === undefined) return;
  // Without a store, nothing resumes a block that was denied.
  const final = store === undefined ? [...REFUSED, "cloud-denied"] : REFUSED;
  const refusal = await hands.give(machine, signal).catch((thrown: unknown) => {
    if (thrown instanceof BrokerError && final.includes(thrown.code)) return thrown;
    throw thrown;
  });
  const attached = await onMachine(work, machine, blocks);
  await owner.change((before) => openBlocks(before, attached));
  const lacking = blocks.filter((block) => !attached.includes(block));
  if (lacking.length === 0) return;
  if (store !== undefined) {
    await release(work, await close(work, lacking));
    throw refusal ?? cloudDiffers(`says that ${textOf(lacking)} is not`, RETRIES);
  }
  // While the outcome is unknown, pool.json keeps the block for teardown.
  if (refusal) await owner.change((before) => forgetBlocks(before, lacking));
  throw refusal ?? cloudDiffers(`does not show ${textOf(lacking)}`, "run the same command again");
}

/** Returns the blocks that are gone. A block in which an address has just been leased stays. */
export async function detach(
  work: BlockWork,
  blocks: readonly Prefix[],
): Promise<readonly Prefix[]> {
  const going = await close(work, blocks);
  const staying = blocks.filter((block) => !going.includes(block));
  if (staying.length > 0) await work.owner.change((before) => openBlocks(before, staying));
  await release(work, going);
  return going;
}

/** Finishes what was interrupted. An open block that is not `certain` is looked for in the cloud, and is attached again if it is gone. */
export async function resume(
  work: BlockWork & { readonly store: StoreMember },
  certain: ReadonlySet<string>,
): Promise<void> {
  const { owner, store, isUnused } = work;
  const holdings = holdingsOf(await owner.read());
  const stored = await furtherBlocks(store.central, store.member);
  const isOpen = among(furtherPrefixes(holdings, isInService));
  const isStored = among(stored.map(({ prefix }) => prefix));
  const unknown = furtherPrefixes(holdings).filter((prefix) => !isStored(prefix));
  // A closed and unused block may be another node's by now. The store has lost the others.
  const forgotten = unknown.filter((prefix) => isOpen(prefix) || !isUnused(prefix));
  await release(
    work,
    unknown.filter((prefix) => !forgotten.includes(prefix)),
  );
  if (forgotten.length > 0) await restoreBlocks(store.central, store.member, forgotten);
  // A block that is marked as leaving and is in use shows that the store was restored.
  const isGoing = ({ leaving, prefix }: KnownBlock): boolean =>
    leaving && !isOpen(prefix) && isUnused(prefix);
  await release(
    work,
    stored.filter(isGoing).map(({ prefix }) => prefix),
  );
  const staying = [
    ...forgotten,
    ...stored.filter((block) => !isGoing(block)).map(({ prefix }) => prefix),
  ];
  const halfway = staying.filter((prefix) => !isOpen(prefix));
  const unseen = staying.filter((prefix) => isOpen(prefix) && !certain.has(formatPrefix(prefix)));
  for (const some of [unseen, halfway]) if (some.length > 0) await attach(work, some);
}

/** Returns the blocks that are unused, now that they allocate nothing. */
async function close(work: BlockWork, blocks: readonly Prefix[]): Promise<readonly Prefix[]> {
  await work.owner.change((before) => closeBlocks(before, blocks));
  return blocks.filter(work.isUnused);
}

/** Takes closed blocks from the machine, then frees them in the store, and last deletes them from pool.json. */
async function release(work: BlockWork, blocks: readonly Prefix[]): Promise<void> {
  if (blocks.length === 0) return;
  const { owner, store, hands, signal } = work;
  const file = await owner.read();
  // An earlier attempt may have freed a block, and another node may have it now.
  const stored = store === undefined ? [] : await furtherBlocks(store.central, store.member);
  const own = blocks.filter(among(stored.map(({ prefix }) => prefix)));
  if (store !== undefined) await markLeaving(store.central, store.member, own);
  const machine = machineWith(file, blocks);
  if (machine !== undefined) {
    // A request that is on its way to the cloud may still attach the block, so a look alone proves nothing.
    await hands.take(machine, signal);
    const left = await onMachine(work, machine, blocks);
    if (left.length > 0) throw stillAttached(holdingsOf(file), left);
  }
  if (store !== undefined) await freeBlocks(store.central, store.member, own);
  await owner.change((before) => forgetBlocks(before, blocks));
}

/** Undefined where cocoon-net does not change the node's cloud resources. */
export function machineWith(file: PoolFile, blocks: readonly Prefix[]): NodeMachine | undefined {
  const { machine } = machineOf(file);
  return machine && { node: file.nodeName, machine, eniIDs: [], blocks: blocks.map(formatPrefix) };
}

async function onMachine(
  { hands, signal }: BlockWork,
  machine: NodeMachine,
  blocks: readonly Prefix[],
): Promise<readonly Prefix[]> {
  const { holds } = await hands.look(machine, signal);
  return blocks.filter((block) => holds.includes(formatPrefix(block)));
}

const among =
  (blocks: readonly Prefix[]) =>
  (prefix: Prefix): boolean =>
    blocks.some((block) => isSamePrefix(block, prefix));

const textOf = (blocks: readonly Prefix[]): string => blocks.map(formatPrefix).join(" ");

const cloudDiffers = (how: string, hint: string): BrokerError =>
  new BrokerError("cloud-unavailable", `the cloud ${how} on this machine`, { hint });

const stillAttached = (holdings: Holdings, blocks: readonly Prefix[]): BrokerError =>
  blocks.every(among(furtherPrefixes(holdings, isBeingRemoved)))
    ? cloudDiffers(`still shows ${textOf(blocks)}`, RETRIES)
    : cloudDiffers(`says that ${textOf(blocks)} is still`, RETRIES);
