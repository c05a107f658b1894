// What the reclaimer decides by, read from the store: every node, who is alive, what is on its way back, and the brake.

import { USUAL_RULES, type ReclaimRules } from "#core/cluster/reclaim-rules.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { Keys } from "#cluster/keys.ts";
import { predecessorsOf } from "#cluster/predecessors.ts";
import { readNamed } from "#cluster/read-all.ts";
import { FORGOTTEN, MAX_NODES } from "#cluster/read-nodes.ts";
import {
  type NodeRecord,
  type Predecessor,
  readClusterConfig,
  readNode,
  valueIn,
} from "#cluster/records.ts";
import { readBlocks } from "#cluster/registration.ts";
import type { Entry, Condition, Store } from "#cluster/store.ts";
import { type Brake, NO_BRAKE, type Saga, readBrake, readSaga } from "./saga-record.ts";

export interface KnownNode {
  readonly name: string;
  readonly record: NodeRecord;
  readonly entry: Entry;
  readonly isAlive: boolean;
}
/** A machine that still has blocks, although another machine took its name. */
export interface ReplacedNode {
  readonly name: string;
  readonly record: Predecessor;
  /** That one of its blocks is unchanged. */
  readonly block: Condition;
}

export interface KnownSaga {
  readonly saga: Saga;
  readonly entry: Entry;
  /** Whether its heir is at work. */
  readonly isClaimed: boolean;
}

export interface ReclaimView {
  readonly rules: ReclaimRules;
  /** Those that were not forgotten. What nobody can read is nobody's to take. */
  readonly nodes: ReadonlyMap<string, KnownNode>;
  /** By `NODE@EPOCH`. */
  readonly replaced: ReadonlyMap<string, ReplacedNode>;
  /** By node. */
  readonly sagas: ReadonlyMap<string, KnownSaga>;
  readonly brake: Brake;
  readonly brakeEntry: Entry | undefined;
  readonly leader: Entry | undefined;
}

export async function readReclaim({ store, keys }: CentralStore): Promise<ReclaimView> {
  const namedUnder = (prefix: string) => readNamed(store, prefix, MAX_NODES);
  // Sessions last: who registers meanwhile is alive.
  const [config, brakeEntry, pause, leader] = await store.get([
    keys.config,
    keys.brake,
    keys.pause,
    keys.leader,
  ]);
  const sagas = await namedUnder(keys.reclaim());
  const records = await namedUnder(keys.nodes());
  const alive = new Set((await namedUnder(keys.sessions())).map(({ name }) => name));
  const claimed = new Set((await namedUnder(keys.heirs())).map(({ name }) => name));
  const known = records.flatMap(({ name, ...entry }): KnownNode[] => {
    const read = readNode(entry.value);
    return "fault" in read ? [] : [{ name, entry, record: read.value, isAlive: alive.has(name) }];
  });
  return {
    rules: valueIn(config, readClusterConfig) ?? USUAL_RULES,
    nodes: new Map(
      known.filter(({ record }) => record.status !== FORGOTTEN).map((one) => [one.name, one]),
    ),
    replaced: await readReplaced(store, keys, known),
    sagas: new Map(
      sagas.flatMap(({ name, ...entry }) => {
        const saga = valueIn(entry, readSaga);
        return saga === undefined ? [] : [[name, { saga, entry, isClaimed: claimed.has(name) }]];
      }),
    ),
    brake: brakeIn(brakeEntry, pause),
    brakeEntry,
    leader,
  };
}

async function readReplaced(
  store: Store,
  keys: Keys,
  known: readonly KnownNode[],
): Promise<ReclaimView["replaced"]> {
  const listed = new Map<string, Predecessor>(
    known.flatMap(({ name, record }) =>
      predecessorsOf(record).map((one) => [`${name}@${one.epoch}`, one] as const),
    ),
  );
  const replaced = new Map<string, ReplacedNode>();
  if (listed.size === 0) return replaced;
  for (const { node: name, epoch, prefix, revision } of await readBlocks(store, keys)) {
    const record = listed.get(`${name}@${epoch}`);
    const block = { key: keys.block(prefix), is: revision };
    if (record !== undefined) replaced.set(`${name}@${epoch}`, { name, record, block });
  }
  return replaced;
}

/** Either key suspends reclaim, and so does one that cannot be read. */
export function brakeIn(shared: Entry | undefined, pause: Entry | undefined): Brake {
  const read = readBrake((pause ?? shared)?.value ?? "{}");
  if ("fault" in read) return { ...NO_BRAKE, suspended: `${(pause ?? shared)?.key} is invalid` };
  return pause === undefined
    ? read.value
    : { ...read.value, suspended: read.value.suspended || "by hand", nodes: [] };
}
