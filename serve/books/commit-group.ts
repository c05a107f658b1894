// The changes of a group as one transaction, made only if nothing that they were planned on has changed.

import type { CentralStore } from "#cluster/central-store.ts";
import { LATEST, RESTORING, restoreUnfinished } from "#cluster/pools-backup.ts";
import { settle } from "#cluster/settle.ts";
import type { Condition, KeyChange, Revision } from "#cluster/store.ts";
import type { Follower } from "./follower.ts";
import type { Group } from "./plan-group.ts";

/** Compared and changed by all that changes where pools lie: none of them can overlook another. */
const POOLS = "guards/pools";

/** Undefined: somebody was faster, and the view has seen it by now. Must be called before the view moves on. */
export async function commitGroup(
  { store, keys }: CentralStore,
  follower: Follower,
  { changes, movesPools }: Group,
): Promise<Revision | undefined> {
  const { view } = follower;
  if (view.revisionAt(RESTORING) !== undefined) {
    // The group was planned on incomplete data, even if the restore has ended since.
    await follower.fresh();
    if (follower.view.revisionAt(RESTORING) !== undefined) throw restoreUnfinished();
    return undefined;
  }
  const guards = movesPools ? [POOLS] : [];
  const at = (key: string): string => `${keys.root}/${key}`;
  const conditions = [...changes.keys(), ...guards].map((key): Condition => ({
    key: at(key),
    is: view.revisionAt(key) ?? "absent",
  }));
  conditions.push({ key: at(RESTORING), is: "absent" });
  const texts = [...changes].map(([key, { text }]): KeyChange =>
    text === undefined ? { key: at(key) } : { key: at(key), value: text },
  );
  for (const guard of [...guards, LATEST]) texts.push({ key: at(guard), value: "{}" });
  view.expect(changes);
  const outcome = await settle(store, conditions, texts);
  if (outcome.made) return outcome.revision;
  const seen = outcome.seen.map((entry) => entry?.revision ?? 0n);
  await follower.fresh();
  await follower.seen(seen.reduce((most, one) => (one > most ? one : most), 0n));
  return undefined;
}
