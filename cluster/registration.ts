// A node becomes a member: its epoch, its block and its session stand in the store together, or none of them.

import { randomUUID } from "node:crypto";
import type { Ip } from "#core/address/address.ts";
import {
  type Prefix,
  containsPrefix,
  formatPrefix,
  isSingle,
  overlaps,
  parsePrefix,
  prefixAddress,
} from "#core/address/prefix.ts";
import { type Applicant, type Block, type ClusterView, admit } from "#core/cluster/membership.ts";
import type { Feature } from "#core/cluster/move.ts";
import { BrokerError } from "#core/errors.ts";
import { noCluster } from "./admission-error.ts";
import { claimedByOthers } from "./claimed-blocks.ts";
import { type Keys, parseBlock } from "./keys.ts";
import { orphanedPrefixes } from "#cluster/moves/orphans.ts";
import { refuseLostName } from "#cluster/moves/rollback.ts";
import { keepPoolsOffBlocks } from "./pools-apart.ts";
import { predecessorsAfter } from "./predecessors.ts";
import { readNamed } from "./read-all.ts";
import { awaitRecovery, recoveryOf } from "./recovery.ts";
import { understood } from "./understood.ts";
import { type Candidate, admitUnserved } from "./unserved-block.ts";
import {
  type ClusterConfig,
  type NodeRecord,
  readBlock,
  readClusterConfig,
  readNode,
  readSession,
  readTombstone,
} from "./records.ts";
import type { Condition, Entry, KeyChange, Revision, Session, Store } from "./store.ts";
import { consultWitnesses } from "./witnesses.ts";

/** Blocks that a cluster may have. */
export const MAX_BLOCKS = 65_536;
/** Others were faster each time: at 200 nodes that register at once three tries are many. */
const MAX_TRIES = 32;

export interface Registration extends Candidate {
  readonly session: Session;
  /** What the node says of itself, beside its identity. */
  readonly about: Partial<NodeRecord>;
  readonly inherits?: Inheritance | undefined;
  /** Names the broker's process; absent for a command. */
  readonly broker?: string | undefined;
  readonly nic?: string | undefined;
  readonly features?: readonly Feature[] | undefined;
  /** A running broker restores its keys. A subnet that a command took for its next start stays reserved. */
  readonly restores?: boolean | undefined;
}

/** What else is true, and changes, in the moment in which a dead node's subnet becomes another's. */
export interface Inheritance {
  readonly node: string;
  readonly epoch: number;
  /** Which become the new node's beside the subnet. */
  readonly blocks: readonly Prefix[];
  readonly conditions: readonly Condition[];
  readonly changes: readonly KeyChange[];
}

export interface Member {
  readonly cluster: string;
  readonly epoch: number;
  readonly subnet: Prefix;
  /** All that the store had under its epoch when it registered. */
  readonly found?: readonly Prefix[];
  /** How many blocks the rest of the cluster had then. */
  readonly clusterBlocks?: number;
  /** Addresses that have moved here, as the store knows. */
  readonly singles: readonly Ip[];
  /** Every later write of this member names the revision of its session's key: whoever took its place has another one. */
  readonly fence: Condition;
}

/**
 * Resolves with what the node is from now on. Throws `not-confirmed` (another machine lives under the name), `node-given-up`,
 * `node-replaced` (its epoch is over),
 * `address-unavailable` (the subnet is another's), `pool-exhausted`, `no-pool` (no cluster there) and what the store throws.
 */
export async function register(
  store: Store,
  keys: Keys,
  registration: Registration,
): Promise<Member> {
  let hasAsked = registration.serves === true;
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const seen = await look(store, keys, registration);
    // The challenged broker has answered after all.
    const isAnswered = seen.record?.clones?.includes(registration.broker ?? "") === true;
    const candidate = isAnswered ? { ...registration, supersedes: undefined } : registration;
    const admission = admit(candidate, seen.view);
    if ("held" in admission && !admission.held) {
      const isOutdated = !hasAsked && (await consultWitnesses({ store, keys }, candidate.node));
      hasAsked = true;
      if (seen.isRecovering) await awaitRecovery(store, keys);
      if (seen.isRecovering || isOutdated) continue;
      if (isNewMachine(candidate, seen.view)) await refuseLostName({ store, keys }, candidate.node);
    }
    const { epoch, subnet, held } = await admitUnserved(candidate, seen.view);
    // Where the cluster's ranges are, no pool can be.
    const isAbroad = !held && !seen.config.parents.some((range) => containsPrefix(range, subnet));
    const apart = await keepPoolsOffBlocks({ store, keys }, isAbroad ? [subnet] : []);
    const { node, identity, bootId, session, about, inherits, broker, nic, features, restores } =
      registration;
    const named = seen.view.blocks.filter((block) => block.node === node);
    const isKnown = seen.view.known?.instance === identity.instance;
    const record = {
      // What another machine of this name said is not said by this one.
      ...(isKnown ? seen.record : {}),
      ...about,
      instance: identity.instance,
      epoch,
      status: "Ready",
      predecessors: predecessorsAfter(seen.record, identity.instance, named),
    };
    const own = named.filter((block) => block.epoch === epoch);
    const left = own.filter((block) => restores !== true && isLeft(seen.view, block, subnet));
    const isUsual = subnet.length === seen.config.prefixLength;
    const living = JSON.stringify({ instance: identity.instance, bootId, broker, nic, features });
    const changes: KeyChange[] = [
      { key: keys.nodes(node), value: JSON.stringify(record) },
      { key: keys.subnets(node), value: formatPrefix(subnet) },
      { key: keys.sessions(node), value: living, session },
      ...[subnet, ...(inherits?.blocks ?? [])].map((prefix) => ({
        key: keys.block(prefix),
        value: JSON.stringify({ node, epoch }),
      })),
      ...left.map(({ prefix }) => ({ key: keys.block(prefix) })),
      ...(isUsual ? [] : [{ key: keys.unusual, value: node }]),
      ...apart.changes,
      ...(inherits?.changes ?? []),
    ];
    const conditions = [
      ...seen.conditions,
      ...apart.conditions,
      { key: keys.block(subnet), is: seen.revisionOf(subnet) },
      ...(inherits?.conditions ?? []),
    ];
    const outcome = await store.transaction({ id: randomUUID(), conditions, changes });
    if (!outcome.made) {
      refuseChanged(inherits, outcome.seen.slice(-(inherits?.conditions.length ?? 0)));
      continue;
    }
    const member = {
      cluster: seen.config.id,
      epoch,
      subnet,
      found: [
        subnet,
        ...own.map(({ prefix }) => prefix).filter((prefix) => !containsPrefix(subnet, prefix)),
      ],
      clusterBlocks: seen.view.blocks.length - own.length,
      singles: own.flatMap(({ prefix }) => (isSingle(prefix) ? prefixAddress(prefix) : [])),
      fence: { key: keys.sessions(node), is: outcome.revision, value: living },
    };
    if (isUsual || !(await wasTaken(store, keys, { prefix: subnet, node, epoch }))) return member;
    await store.transaction({
      id: randomUUID(),
      conditions: [member.fence],
      changes: [{ key: keys.block(subnet) }, { key: keys.subnets(node) }],
    });
  }
  throw new BrokerError(
    "overloaded",
    `${registration.node} was not registered: other nodes changed the store first, ${MAX_TRIES} times`,
    {
      hint: "try again after a moment",
    },
  );
}

/** A takeover has its own proof that the earlier machine of the name is off. */
const isNewMachine = ({ identity, serves, inherits }: Applicant, { known }: ClusterView): boolean =>
  serves !== true &&
  inherits === undefined &&
  known?.instance !== identity.instance &&
  identity.epoch === 0 &&
  identity.formerEpoch === undefined;

/** Throws `stale-call`: looking again does not bring back what was to be inherited. */
function refuseChanged(
  inherits: Inheritance | undefined,
  seen: readonly (Entry | undefined)[],
): void {
  const isSame = inherits?.conditions.every(
    ({ is }, at) => (seen[at]?.revision ?? "absent") === is,
  );
  if (isSame !== false) return;
  throw new BrokerError("stale-call", `the blocks of ${inherits?.node} changed owner meanwhile`, {
    hint: "see cocoon-net nodes, then run this command again",
  });
}

/** The subnet that the node had before. Its further blocks stay: the cloud may still have them on the machine. */
function isLeft({ known }: ClusterView, { prefix }: Block, subnet: Prefix): boolean {
  const [text, now] = [formatPrefix(prefix), formatPrefix(subnet)];
  return text !== now && known?.subnet !== undefined && text === formatPrefix(known.subnet);
}

/**
 * Blocks of one size cannot overlap unless they are the same, which the transaction sees. One of another size may have come to lie
 * over usual ones that were made while it was: they did not know of it, and stay. An address that moved away lies there by right.
 */
async function wasTaken(store: Store, keys: Keys, own: Block): Promise<boolean> {
  const blocks = await readBlocks(store, keys);
  return blocks.some(
    ({ prefix, node, epoch }) =>
      (node !== own.node || epoch !== own.epoch) &&
      overlaps(prefix, own.prefix) &&
      !isSingle(prefix),
  );
}

/** The subnet that the node would be given now. Changes nothing; throws as {@link register} does. */
export async function foresee(store: Store, keys: Keys, candidate: Candidate): Promise<Prefix> {
  const { view, isRecovering } = await look(store, keys, candidate);
  if (isNewMachine(candidate, view)) await refuseLostName({ store, keys }, candidate.node);
  // A block that a machine serves may be recorded by the time that the wait ends.
  const asking = isRecovering ? { ...candidate, isServed: undefined } : candidate;
  return (await admitUnserved(asking, view)).subnet;
}

interface Look {
  readonly config: ClusterConfig;
  readonly view: ClusterView;
  readonly record: NodeRecord | undefined;
  readonly isRecovering: boolean;
  /** That what was looked at is still so. */
  readonly conditions: readonly Condition[];
  readonly revisionOf: (block: Prefix) => Revision | "absent";
}

async function look(store: Store, keys: Keys, { node, serves }: Applicant): Promise<Look> {
  const looked = [
    keys.config,
    keys.nodes(node),
    keys.subnets(node),
    keys.sessions(node),
    keys.ended(node),
    keys.unusual,
  ];
  // Read first: what is read after a recovery is complete.
  const isRecovering = serves !== true && (await recoveryOf(store, keys)) !== undefined;
  const [hold, ...entries] = await store.get([keys.nameHold(node), ...looked]);
  const [config, known, subnet, session, ended] = entries;
  const settings = understood(keys, config, readClusterConfig);
  if (settings === undefined) throw noCluster(keys);
  const record = understood(keys, known, readNode);
  const living = understood(keys, session, readSession);
  const prefix = subnet === undefined ? undefined : parsePrefix(subnet.value);
  const blocks = await readBlocks(store, keys);
  const revisions = new Map(blocks.map((block) => [keys.block(block.prefix), block.revision]));
  return {
    config: settings,
    view: {
      ranges: {
        ...settings,
        spared: serves === true ? [] : await orphanedPrefixes({ store, keys }),
      },
      blocks: serves === true ? blocks : [...blocks, ...(await claimedByOthers(store, keys, node))],
      living,
      holder: understood(keys, hold, readSession),
      tombstone: understood(keys, ended, readTombstone),
      known: record === undefined ? undefined : { ...record, subnet: prefix },
    },
    record,
    isRecovering,
    conditions: entries.map((entry, index) => ({
      key: looked[index] ?? "",
      is: entry?.revision ?? "absent",
    })),
    revisionOf: (block) => revisions.get(keys.block(block)) ?? "absent",
  };
}

export interface KnownBlock extends Block {
  readonly revision: Revision;
  /** Its node gives it back. */
  readonly leaving: boolean;
}

/** Whoever wrote a block that cannot be read: it is taken. */
export async function readBlocks(store: Store, keys: Keys): Promise<readonly KnownBlock[]> {
  const entries = await readNamed(store, keys.blocks(), MAX_BLOCKS);
  return entries.flatMap(({ name, value, revision }) => {
    const prefix = parseBlock(name);
    const read = readBlock(value);
    const holder = "value" in read ? read.value : { node: "somebody", epoch: 0, leaving: false };
    return prefix === undefined ? [] : [{ ...holder, prefix, revision }];
  });
}
