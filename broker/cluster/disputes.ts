// Two machines that hold the same addresses. The one that the store does not name files a dispute, so that the other one stops too.

import {
  type Prefix,
  containsPrefix,
  formatPrefix,
  isSingle,
  overlaps,
} from "#core/address/prefix.ts";
import { type Block, rivalsOf } from "#core/cluster/membership.ts";
import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readDispute, readNode, readSession, valueIn } from "#cluster/records.ts";
import { readBlocks } from "#cluster/registration.ts";
import { settle } from "#cluster/settle.ts";
import type { Session } from "#cluster/store.ts";
import type { OwnKeys } from "./own-keys.ts";

/** Read at one look. One is enough to stop, and clones withdraw theirs once they are answered. */
const MAX_DISPUTES = 64;

export interface Claimant {
  readonly node: string;
  readonly instance: string;
  readonly broker: string;
  /** Whole blocks only. */
  readonly held: readonly Prefix[];
}

export interface Rival extends Block {
  readonly isAlive: boolean;
  /** It has the claimant's own identity: a clone, or the claimant before a reboot. */
  readonly isTwin: boolean;
}

/** The owners that the store records for `blocks`, which the claimant holds and could not register. */
export async function findRivals(
  { store, keys }: CentralStore,
  { instance, broker }: Claimant,
  blocks: readonly Prefix[],
): Promise<readonly Rival[]> {
  if (blocks.length === 0) return [];
  const owners = rivalsOf(await readBlocks(store, keys), blocks).slice(0, MAX_DISPUTES);
  const found = await store.get(
    owners.flatMap(({ node }) => [keys.nodes(node), keys.sessions(node)]),
  );
  return owners.flatMap((block, index) => {
    const record = valueIn(found[2 * index], readNode);
    const session = valueIn(found[2 * index + 1], readSession);
    const isCurrent = record === undefined || record.epoch === block.epoch;
    const isAlive = isCurrent && session !== undefined && session.broker !== broker;
    const isTwin = isCurrent && (record ?? session)?.instance === instance;
    return isTwin && !isAlive ? [] : [{ ...block, isAlive, isTwin }];
  });
}

/** Files a dispute with each rival and withdraws the others of `before`. Returns the keys that stand. They end with the session. */
export async function fileDisputes(
  { store, keys }: CentralStore,
  { node, instance, broker, held }: Claimant,
  {
    rivals,
    isUnregistered,
    before,
    session,
  }: {
    readonly rivals: readonly Rival[];
    /** Also keeps the cluster from assigning the claimant's blocks. */
    readonly isUnregistered: boolean;
    readonly before: readonly string[];
    readonly session: () => Promise<Session>;
  },
): Promise<readonly string[]> {
  // Another machine of this name is refused or replaced by its epoch.
  const others = rivals.filter((rival) => rival.node !== node || rival.isTwin);
  const wanted = [...new Set(others.map((rival) => keys.disputes(rival.node, broker)))];
  if (isUnregistered) wanted.push(keys.unregistered(broker));
  const value = JSON.stringify({ node, instance, blocks: held.map(formatPrefix) });
  const found = wanted.length === 0 ? [] : await store.get(wanted);
  for (const [index, key] of wanted.entries())
    if (found[index]?.value !== value)
      await settle(store, [], [{ key, value, session: await session() }]);
  for (const key of before) if (!wanted.includes(key)) await settle(store, [], [{ key }]);
  return wanted;
}

export interface Disputes {
  /** Brokers that run with a copy of this node's state. */
  readonly clones: readonly string[];
  /** What other nodes hold of this node's blocks. */
  readonly overlaps: readonly Block[];
}

export async function readDisputes(
  { store, keys }: CentralStore,
  own: Claimant,
): Promise<Disputes> {
  const prefix = keys.disputes(own.node);
  const { entries } = await store.range(prefix, { limit: MAX_DISPUTES });
  const clones: string[] = [];
  const claimed: Block[] = [];
  for (const entry of entries) {
    const [dispute, broker] = [valueIn(entry, readDispute), entry.key.slice(prefix.length)];
    if (dispute === undefined || broker === own.broker) continue;
    if (dispute.instance === own.instance) clones.push(broker);
    else
      claimed.push(
        ...dispute.blocks.map((block) => ({ prefix: block, node: dispute.node, epoch: 0 })),
      );
  }
  return { clones, overlaps: rivalsOf(claimed, own.held) };
}

/** The claimant's blocks that `others` overlap. Empty where the whole node must stop: no block is left, or the list may be cut short. */
export function disputedPart({ held }: Claimant, others: readonly Block[]): readonly Prefix[] {
  const blocks = held.filter((block) => rivalsOf(others, [block]).length > 0);
  return blocks.length < held.length && others.length < MAX_DISPUTES ? blocks : [];
}

/** A node whose name is refused cannot record its blocks. If the cluster may choose one of them, the node must stop allocating. */
export function unprotectedError(
  { code, hint }: BrokerError,
  { blocks, config }: OwnKeys,
): BrokerError | undefined {
  const mayBeChosen = (prefix: Prefix): boolean =>
    !isSingle(prefix) &&
    config?.parents.some((range) => overlaps(range, prefix)) === true &&
    !config.reserved.some((range) => containsPrefix(range, prefix));
  const block = blocks.find(({ prefix, owner }) => owner === undefined && mayBeChosen(prefix));
  if (code !== "not-confirmed" || block === undefined) return undefined;
  const why = `another machine has this node's name, so the cluster may assign ${formatPrefix(block.prefix)} to a new node once this broker stops`;
  return new BrokerError(code, why, { hint });
}

export const overlapError = ({ prefix, node }: Block): BrokerError =>
  new BrokerError(
    "address-unavailable",
    `${formatPrefix(prefix)} overlaps this node's addresses and is in use on another machine, ${node}`,
    {
      hint: "if one of the two has added that block, remove it there with cocoon-net pool remove. Otherwise, on one of the two, stop the workloads and the broker, then run cocoon-net teardown, and init or adopt (docs/node-conflicts.md)",
    },
  );
