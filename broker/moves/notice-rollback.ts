// Task: keeps on disk what the node has seen in the store: the last step of a move, and the other nodes' blocks. A store that lacks
// them was restored. The node then marks the restore, and reports the lost blocks with its check. It answers each question
// of cluster/witnesses.ts after such a comparison.

import { randomUUID } from "node:crypto";
import { isSingle, overlaps } from "#core/address/prefix.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { RECONNECT_TIME, type RecordedBlock, blocksWithout, fateOf } from "#core/moves/restore.ts";
import { HOUR, type Millis, SECOND } from "#core/time.ts";
import type { KnownMove } from "#cluster/moves/read-moves.ts";
import { lastStep, lastStepSchema } from "#cluster/moves/rollback.ts";
import { readAs, readNode, readTombstone, valueIn } from "#cluster/records.ts";
import { readBlocks } from "#cluster/registration.ts";
import { checkText, lostInCheck, markerText, nodesInMarker } from "#cluster/roll-call.ts";
import {
  type Condition,
  type Entry,
  type KeyChange,
  MAX_OPERATIONS,
  MAX_PAGE,
  type Revision,
} from "#cluster/store.ts";
import { answerText, answerTo } from "#cluster/witnesses.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { type SeenStore, nothingSeen, readSeenStore, writeSeenStore } from "./seen-store.ts";

const MAX_NAMES = 256;
/** One read has three keys for each. */
const MAX_OWNERS = Math.floor(MAX_PAGE / 3);

type Membership = Pick<Joined, "central" | "member">;

interface Missing {
  readonly block: RecordedBlock;
  readonly fate: ReturnType<typeof fateOf>;
  readonly hasOwnerChecked: boolean;
  /** The operator has forgotten or excused its owner. */
  readonly isDismissed: boolean;
}

export interface Rollback {
  /** Of the store's last rollback. */
  readonly marker: Entry | undefined;
  /** Present while this node has yet to compare its addresses. Call it after the comparison. */
  readonly confirm: (() => Promise<void>) | undefined;
  /** Present while a question waits for this node. Call it last. */
  readonly answer: (() => Promise<void>) | undefined;
}

export interface RollbackWatch extends Keeper {
  /** Compares the store with the node's memory. Writes the marker if no other node has. Throws `stale-call` if another node was faster. */
  check(joined: Membership): Promise<Rollback>;
  note(moves: readonly KnownMove[]): void;
  /** Takes all blocks of the store, after each change. */
  noteBlocks(cluster: string, blocks: readonly RecordedBlock[]): void;
}

interface RollbackOptions {
  readonly node: string;
  readonly path: string;
  readonly noticed: () => void;
  /** The file cannot be read or written, or the store refuses the node's marker or check. */
  readonly trouble: (thrown: unknown) => void;
}

export function watchRollback({ node, path, noticed, trouble }: RollbackOptions): RollbackWatch {
  let seen = readSeenStore(path, trouble) ?? nothingSeen("", node);
  /** As the store last listed them. */
  let stored: readonly RecordedBlock[] = [];
  /** The registration in which the node has read the blocks itself. */
  let readIn: Condition | undefined;
  let registeredAt: Millis = 0;
  /** The last question that this registration has answered, or was not allowed to. */
  let answered: bigint | undefined;
  const keeper = createKeeper({
    name: "seen moves",
    first: HOUR,
    settle: SECOND / 4,
    longestRest: SECOND,
    // The store may be restored while this broker is down.
    flushesAtStop: true,
    trouble,
    look: () => writeSeenStore(path, seen),
  });

  function remember(change: Partial<SeenStore>): void {
    seen = { ...seen, ...change };
    keeper.touch();
  }

  function rememberTargets(targets: readonly string[]): void {
    if (targets.every((target) => seen.nodes.includes(target))) return;
    remember({ nodes: [...new Set([...seen.nodes, ...targets])].slice(-MAX_NAMES) });
  }

  function enter(cluster: string): void {
    if (seen.cluster !== cluster) seen = nothingSeen(cluster, node);
  }

  /** Asked once after each registration. The blocks are read too, because the followed ones may be older than a restore. */
  async function hasLowerRevision({ central: { store, keys }, member }: Membership) {
    if (readIn === member.fence || seen.blocks.length === 0) return false;
    const { highest } = seen;
    const { revision } = await store.range(keys.config, { limit: 1 });
    stored = await readBlocks(store, keys);
    return revision < highest;
  }

  /** A watch that a restore has interrupted may go on as if nothing was lost. The newest blocks show that. */
  async function refreshBlocks({ central: { store, keys } }: Membership): Promise<void> {
    const newest = stored
      .filter(({ prefix }) => !isSingle(prefix))
      .toSorted((one, other) => Number(other.revision - one.revision))
      .slice(0, MAX_OPERATIONS);
    const found =
      newest.length === 0 ? [] : await store.get(newest.map(({ prefix }) => keys.block(prefix)));
    if (newest.some(({ revision }, at) => found[at]?.revision !== revision))
      stored = await readBlocks(store, keys);
  }

  /** Forgets the blocks that their owners have released, and returns the others that the store lacks. */
  async function missingBlocks(
    { central }: Membership,
    marker?: Entry,
  ): Promise<readonly Missing[]> {
    const { store, keys } = central;
    const gone = blocksWithout(seen.blocks, stored);
    const owners = [...new Set(gone.map((block) => block.node))].slice(0, MAX_OWNERS);
    if (owners.length === 0) return [];
    const found = await store.get(
      owners.flatMap((name) => [keys.nodes(name), keys.ended(name), keys.rollbackCheck(name)]),
    );
    const missing = gone.flatMap((block) => {
      const at = 3 * owners.indexOf(block.node);
      if (at < 0) return [];
      const owner = ownerIn(found.slice(at, at + 3), marker);
      const isDismissed = owner.isExcused || owner.endedEpoch >= block.epoch;
      return { block, fate: fateOf(block, owner), hasOwnerChecked: owner.hasChecked, isDismissed };
    });
    const released = new Set(
      missing.flatMap(({ block, fate }) => (fate === "released" ? block : [])),
    );
    if (released.size > 0) remember({ blocks: seen.blocks.filter((one) => !released.has(one)) });
    return missing.filter(({ fate }) => fate !== "released");
  }

  async function check(joined: Membership): Promise<Rollback> {
    const { central, member } = joined;
    const { store, keys } = central;
    enter(member.cluster);
    const isLower = await hasLowerRevision(joined);
    const { by, revision, nodes } = seen;
    const own = keys.rollbackCheck(node);
    const asked = [
      keys.lastMove,
      keys.lastMoveBy(by),
      keys.rollback,
      own,
      keys.question,
      keys.answer(node),
    ];
    const [last, lastSeen, marker, checked, question, ownAnswer] = await store.get(asked);
    if (readIn !== member.fence) [registeredAt, answered] = [performance.now(), undefined];
    const isAsked =
      question !== undefined &&
      question.revision !== answered &&
      answerTo(question.revision, ownAnswer) === undefined;
    if (isAsked) await refreshBlocks(joined);
    const unchanged = { key: keys.rollback, is: marker?.revision ?? "absent" } as const;
    const isPending = marker !== undefined && (checked?.revision ?? 0n) < marker.revision;
    const isNamed = (name: string): boolean =>
      name === node || nodesInMarker(marker).includes(name);
    const isBehind = isLower || (lastSeen?.revision ?? 0n) < revision;
    const missing = await missingBlocks(joined, marker);
    const lost = missing.flatMap(({ block, fate }) => (fate === "lost" ? block.node : []));
    // The marker may have come back with the backup, together with checks that are older than the loss.
    const isMarked =
      isPending && nodes.every(isNamed) && !missing.some(({ hasOwnerChecked }) => hasOwnerChecked);
    if ((isBehind && !isMarked) || !lost.every(isNamed)) {
      const value = await markerText(central, [...nodes, ...lost]);
      // A second restore of the same backup must be noticed too.
      const changes = [{ key: keys.rollback, value }, ...lastStep(central, node, node)];
      const markedAt = await writeAsMember(joined, unchanged, changes);
      if (markedAt !== undefined) {
        remember({ by: node, revision: markedAt, nodes: [node], highest: 0n });
        noticed();
        return check(joined);
      }
    }
    readIn = member.fence;
    if (isLower) remember({ highest: 0n });
    const step = valueIn(last, (text) => readAs(lastStepSchema, text));
    if (last !== undefined && step !== undefined && last.revision !== revision) {
      remember({ by: step.by, revision: last.revision });
      rememberTargets([step.to]);
    }
    async function confirm(): Promise<void> {
      const value = checkText(blocksWithout(seen.blocks, await readBlocks(store, keys)));
      await writeAsMember(joined, unchanged, [{ key: own, value }]);
    }
    async function answer(to: bigint): Promise<void> {
      const isSteady = performance.now() - registeredAt >= RECONNECT_TIME;
      const value = answerText(to, isSteady, doubtfulIn(missing, stored));
      await writeAsMember(joined, unchanged, [{ key: keys.answer(node), value }]);
      answered = to;
    }
    return {
      marker,
      confirm: isPending ? confirm : undefined,
      answer: isAsked ? () => answer(question.revision) : undefined,
    };
  }

  /** Returns the write's revision. Undefined if the node's role may not write these keys. That must not cost the node its membership. */
  async function writeAsMember(
    { central, member }: Membership,
    condition: Condition,
    changes: readonly KeyChange[],
  ): Promise<Revision | undefined> {
    const conditions = [member.fence, condition];
    try {
      const outcome = await central.store.transaction({ id: randomUUID(), conditions, changes });
      if (outcome.made) return outcome.revision;
    } catch (thrown) {
      if (toBrokerError(thrown).code !== "store-refused") throw thrown;
      await central.requireIntact?.();
      trouble(thrown);
      return undefined;
    }
    throw new BrokerError("stale-call", "the record of the store's restore has changed");
  }

  return {
    ...keeper,
    check,
    note: (moves) => rememberTargets(moves.map(({ move }) => move.to.node)),
    noteBlocks(cluster, blocks) {
      enter(cluster);
      stored = blocks;
      const others = blocks.filter((block) => block.node !== node && block.leaving !== true);
      const highest = blocks.reduce((most, one) => (one.revision > most ? one.revision : most), 0n);
      if (highest <= seen.highest && blocksWithout(others, seen.blocks).length === 0) return;
      remember({
        blocks: [...others, ...blocksWithout(seen.blocks, others)],
        highest: highest > seen.highest ? highest : seen.highest,
      });
    },
  };
}

/** The blocks that look free, and that their owners may still have. The last step of a move shows the loss of a single address. */
const doubtfulIn = (missing: readonly Missing[], stored: readonly RecordedBlock[]) =>
  missing
    .flatMap(({ block, isDismissed }) => (isDismissed || isSingle(block.prefix) ? [] : block))
    .filter(
      (block) => !stored.some(({ prefix }) => !isSingle(prefix) && overlaps(prefix, block.prefix)),
    );

/** The owner's record, its tombstone and its check. An invalid record counts as one of any epoch. */
function ownerIn([record, ended, checked]: readonly (Entry | undefined)[], marker?: Entry) {
  const epochs = [
    record && (valueIn(record, readNode)?.epoch ?? Infinity),
    valueIn(ended, readTombstone)?.epoch,
  ];
  const [written = 0n, buried = 0n] = [record?.revision, ended?.revision];
  const isAfterMarker = (checked?.revision ?? 0n) > (marker?.revision ?? 0n);
  return {
    epoch: Math.max(...epochs.map((epoch) => epoch ?? 0)),
    revision: written > buried ? written : buried,
    endedEpoch: epochs[1] ?? 0,
    hasChecked: isAfterMarker,
    isExcused: isAfterMarker && lostInCheck(checked) === undefined,
  };
}
