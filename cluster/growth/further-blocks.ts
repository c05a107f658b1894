// The blocks that a member has beside its subnet, in the store: taken before the cloud gives them to its machine, free after it lost them.

import { randomUUID } from "node:crypto";
import {
  type Prefix,
  containsPrefix,
  formatPrefix,
  overlaps,
  prefixSize,
} from "#core/address/prefix.ts";
import { chooseSubnet } from "#core/cluster/choose-subnet.ts";
import { type Block, isOutdated, rivalsOf } from "#core/cluster/membership.ts";
import { BrokerError } from "#core/errors.ts";
import { isSame } from "#core/cluster/move.ts";
import type { IsServed } from "#core/ports.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { claimedByOthers } from "#cluster/claimed-blocks.ts";
import { readWithin } from "#cluster/read-addresses.ts";
import { type ClusterConfig, readClusterConfig, readBlock } from "#cluster/records.ts";
import { orphanedPrefixes } from "#cluster/moves/orphans.ts";
import { awaitRecovery } from "#cluster/recovery.ts";
import { type KnownBlock, type Member, readBlocks } from "#cluster/registration.ts";
import { setAside } from "#cluster/set-aside.ts";
import { settle } from "#cluster/settle.ts";
import { type KeyChange, MAX_OPERATIONS } from "#cluster/store.ts";
import { understood } from "#cluster/understood.ts";
import { chooseUnserved } from "#cluster/unserved-block.ts";
import { consultWitnesses } from "#cluster/witnesses.ts";
import { admissionError } from "#cluster/admission-error.ts";

/** Others that were faster each time. */
const MAX_TRIES = 32;

/** A member with its name. Each write ends with `stale-call` once somebody else has its place. */
export interface NamedMember extends Pick<Member, "epoch" | "subnet" | "fence"> {
  readonly node: string;
}

/** Those of this member, beside its subnet. Single addresses have come from elsewhere, and go by themselves. */
export async function furtherBlocks(
  { store, keys }: CentralStore,
  member: NamedMember,
): Promise<readonly KnownBlock[]> {
  return (await readBlocks(store, keys)).filter(
    (block) =>
      isSame(block, member) &&
      !overlaps(block.prefix, member.subnet) &&
      prefixSize(block.prefix) > 1n,
  );
}

export interface Reserving {
  /** Chooses and refuses as usual, and writes nothing. */
  readonly dryRun?: boolean;
  /** Asked about a block that the cluster chooses. */
  readonly isServed?: IsServed | undefined;
}

/** This very block. It must be one that the cluster could choose itself, so that two nodes that race for it write the same key. */
export function reserveNamed(
  central: CentralStore,
  member: NamedMember,
  block: Prefix,
  how: Reserving = {},
): Promise<readonly Prefix[]> {
  return takeFree(central, member, how, ({ parents, prefixLength, reserved }, blocks) => {
    const other = blocks.find(({ prefix }) => overlaps(prefix, block));
    const fits =
      block.length === prefixLength &&
      parents.some((range) => containsPrefix(range, block)) &&
      !reserved.some((range) => overlaps(range, block));
    if (fits && other === undefined) return [block];
    const reason =
      other === undefined
        ? `is not an unreserved /${prefixLength} of ${parents.map(formatPrefix).join(" or ")}`
        : `overlaps ${formatPrefix(other.prefix)} of node ${other.node}`;
    throw new BrokerError("address-unavailable", `${formatPrefix(block)} ${reason}`, {
      hint: "leave the range out, and the cluster chooses one",
    });
  });
}

/** So many free blocks of the cluster's size, or fewer. Throws `pool-exhausted` when there is none. */
export async function reserveBlocks(
  central: CentralStore,
  member: NamedMember,
  count: number,
  how: Reserving = {},
): Promise<readonly Prefix[]> {
  const spared = await orphanedPrefixes(central);
  return takeFree(central, member, how, async (config, blocks) => {
    const taken = blocks.map(({ prefix }) => prefix);
    const found: Prefix[] = [];
    for (let number = 0; number < count; number++) {
      // Anywhere: one that the cloud refuses is not the next choice too, and nodes that grow at once seldom want the same one.
      const next = await chooseUnserved(
        (served) =>
          chooseSubnet({ ...config, spared }, randomUUID(), [...taken, ...found, ...served]),
        how.isServed,
      );
      if (next === undefined) break;
      found.push(next);
    }
    if (found.length > 0) return found;
    throw admissionError({ refused: "full" }, member);
  });
}

/** Of blocks that the machine has, those that the store has forgotten. Throws `address-unavailable` where one is another's or a pool's by now. */
export async function restoreBlocks(
  central: CentralStore,
  member: NamedMember,
  had: readonly Prefix[],
): Promise<void> {
  await take(central, member, (_config, all) => {
    const blocks = rivalsOf(all, had).filter((block) => !isOutdated(block, member, had));
    const others = blocks.filter((block) => !isSame(block, member));
    for (const prefix of had) {
      const other = others.find((block) => overlaps(block.prefix, prefix));
      if (other === undefined) continue;
      throw new BrokerError(
        "address-unavailable",
        `${formatPrefix(prefix)}, which this machine has, is ${other.node}'s (epoch ${other.epoch}) in the store`,
        { hint: "the store was restored from a backup: forget that node if it is gone" },
      );
    }
    return had.filter((prefix) => !blocks.some((block) => overlaps(block.prefix, prefix)));
  });
}

type Choose<Taken> = (
  config: ClusterConfig,
  blocks: readonly Taken[],
) => readonly Prefix[] | Promise<readonly Prefix[]>;

/** For blocks that the node does not hold yet. Other nodes may hold some whose keys the store has lost. */
async function takeFree(
  central: CentralStore,
  member: NamedMember,
  { dryRun }: Reserving,
  choose: Choose<Block>,
): Promise<readonly Prefix[]> {
  const { store, keys } = central;
  if (dryRun !== true) await consultWitnesses(central);
  await awaitRecovery(store, keys);
  const claimed = await claimedByOthers(store, keys, member.node);
  return take(central, member, (config, blocks) => choose(config, [...blocks, ...claimed]), dryRun);
}

async function take(
  { store, keys }: CentralStore,
  member: NamedMember,
  choose: Choose<KnownBlock>,
  dryRun = false,
): Promise<readonly Prefix[]> {
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const looked = [keys.config, keys.unusual];
    const seen = await store.get(looked);
    const config = understood(keys, seen[0], readClusterConfig);
    if (config === undefined)
      throw new BrokerError("no-pool", `${keys.shown(keys.config)} is missing`);
    const blocks = await readBlocks(store, keys);
    const chosen = await choose(config, blocks);
    const revisions = new Map(blocks.map(({ prefix, revision }) => [keys.block(prefix), revision]));
    const { node, epoch } = member;
    const taken = await setAside(
      { store, keys },
      config,
      chosen.map((prefix) => ({ prefix, node, epoch })),
    );
    if (dryRun) return chosen;
    const conditions = [
      member.fence,
      ...looked.map((key, index) => ({ key, is: seen[index]?.revision ?? "absent" }) as const),
      ...taken.conditions.map(({ key, is }) => ({ key, is: revisions.get(key) ?? is })),
    ];
    const outcome = await settle(store, conditions, taken.changes);
    if (outcome.made) return chosen;
    if (outcome.seen[0]?.revision !== member.fence.is) throw replaced(member);
  }
  throw new BrokerError(
    "overloaded",
    `other nodes took the chosen block first, ${MAX_TRIES} times`,
  );
}

/** From now on nothing else can become of them. */
export async function markLeaving(
  { store, keys }: CentralStore,
  member: NamedMember,
  blocks: readonly Prefix[],
): Promise<void> {
  const value = JSON.stringify({ node: member.node, epoch: member.epoch, leaving: true });
  const own = await withoutOthers({ store, keys }, member, blocks);
  const changes = own.map((prefix) => ({ key: keys.block(prefix), value }));
  if (changes.length > 0) await change({ store }, member, changes);
}

/** After an overlap, the store may record one of these blocks for another node. That record must stay. */
async function withoutOthers(
  { store, keys }: Pick<CentralStore, "store" | "keys">,
  { node }: NamedMember,
  blocks: readonly Prefix[],
): Promise<readonly Prefix[]> {
  const found =
    blocks.length === 0 ? [] : await store.get(blocks.map((block) => keys.block(block)));
  return blocks.filter((_, index) => {
    const read = readBlock(found[index]?.value ?? "");
    return "fault" in read || read.value.node === node;
  });
}

/** Others may have them: what was known of their addresses goes first. */
export async function freeBlocks(
  central: CentralStore,
  member: NamedMember,
  blocks: readonly Prefix[],
): Promise<void> {
  const own = await withoutOthers(central, member, blocks);
  const addresses = await readWithin(central, own);
  const gone = [
    ...addresses.map(({ key }) => key),
    ...own.map((prefix) => central.keys.block(prefix)),
  ];
  for (let first = 0; first < gone.length; first += MAX_OPERATIONS)
    await change(
      central,
      member,
      gone.slice(first, first + MAX_OPERATIONS).map((key) => ({ key })),
    );
}

async function change(
  { store }: Pick<CentralStore, "store">,
  member: NamedMember,
  changes: readonly KeyChange[],
): Promise<void> {
  const outcome = await settle(store, [member.fence], changes);
  if (!outcome.made) throw replaced(member);
}

const replaced = ({ node, epoch }: NamedMember): BrokerError =>
  new BrokerError("stale-call", `${node} is no longer member ${epoch}`, {
    hint: "it registers again by itself",
  });
