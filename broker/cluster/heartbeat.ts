// The node's own record in the store. It is written only when it differs, so an idle node writes nothing.

import { randomUUID } from "node:crypto";
import { type ReclaimRules, fenceOf } from "#core/cluster/reclaim-rules.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { verdictOn } from "#core/holdings/verdict.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { NodeRecord } from "#cluster/records.ts";
import type { Member } from "#cluster/registration.ts";
import type { Entry } from "#cluster/store.ts";
import { LeaseMirror } from "./lease-mirror.ts";
import type { SelfFence } from "./self-fence.ts";

/** Between two writes of statistics: a thousand busy nodes write 200 times a second. */
const LEAST = 5 * SECOND;
/** Seconds. A lag above this is corrected once it has passed; a smaller one is not worth a write. */
const USUAL_LAG = 5;

export interface HeartbeatOptions {
  readonly about: () => Partial<NodeRecord>;
  /** How far the store was behind the node at worst since the last write. */
  readonly mirror: Pick<LeaseMirror, "longestLag" | "lagTold">;
  readonly selfFence: Pick<SelfFence, "facts" | "promise" | "settled" | "drain">;
  /** Never steps back. */
  readonly now: () => Millis;
}

export interface StoredNode {
  readonly entry: Entry;
  readonly record: NodeRecord;
  readonly isDrained: boolean;
  /** Undefined where the cluster's settings cannot be read: the fence then stays as it is. */
  readonly rules: ReclaimRules | undefined;
  /** Brokers to add to the record's list of clones. */
  readonly clones: readonly string[];
}

/** Takes up what the record asks for, and writes what differs. Returns when it is due again, if it is. */
export type Heartbeat = (stored: StoredNode) => Promise<Millis | undefined>;

const MAX_CLONES = 64;

export const withClones = (
  record: NodeRecord | undefined,
  clones: readonly string[],
): Pick<NodeRecord, "clones"> =>
  clones.length === 0
    ? {}
    : {
        clones: [...new Set([...(record?.clones ?? []), ...clones.slice(0, MAX_CLONES)])].slice(
          -MAX_CLONES,
        ),
      };

export function heartbeat(
  { store }: CentralStore,
  member: Member,
  { about, mirror, selfFence, now }: HeartbeatOptions,
): Heartbeat {
  let writtenAt = -Infinity;
  return async ({ entry: { key, revision }, record, isDrained, rules, clones }) => {
    const said = about();
    const fence = rules === undefined ? record.fence : fenceOf(rules, said.machine !== undefined);
    await selfFence.drain(isDrained);
    await selfFence.promise(fence);
    const urgent = {
      fence,
      drain: isDrained,
      policies: said.policies,
      closed: verdictOn(selfFence.facts()).why ?? "",
      ...withClones(record, clones),
    };
    const differs = (part: Partial<NodeRecord>): boolean =>
      JSON.stringify({ ...record, ...part }) !== JSON.stringify(record);
    const age = now() - writtenAt;
    const isLagOver = (record.lag ?? 0) > USUAL_LAG && age >= MINUTE;
    if (age !== Infinity && !differs(urgent) && !isLagOver) {
      await selfFence.settled(fence);
      if (!differs(said)) return (record.lag ?? 0) > USUAL_LAG ? MINUTE - age : undefined;
      if (age < LEAST) return LEAST - age;
    }
    const lag = Math.round(mirror.longestLag / SECOND);
    const lastSeen = new Date().toISOString();
    const outcome = await store.transaction({
      id: randomUUID(),
      conditions: [member.fence, { key, is: revision }],
      changes: [{ key, value: JSON.stringify({ ...record, ...said, ...urgent, lag, lastSeen }) }],
    });
    if (!outcome.made) return SECOND;
    await selfFence.settled(fence);
    mirror.lagTold();
    writtenAt = now();
    return lag > USUAL_LAG ? MINUTE : undefined;
  };
}
