// A person's hand on the brake: nothing is taken from any node while it is on.

import { BrokerError } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readClusterConfig } from "#cluster/records.ts";
import { markerText } from "#cluster/roll-call.ts";
import { settle } from "#cluster/settle.ts";
import type { KeyChange } from "#cluster/store.ts";
import { understood } from "#cluster/understood.ts";
import { readReclaim } from "./reclaim-view.ts";
import { type Brake, NO_BRAKE } from "./saga-record.ts";

export const pauseReclaim = (central: CentralStore, reason: string): Promise<void> =>
  write(central, () => ({ suspended: reason, since: new Date().toISOString() }));

/** Who is silent now has been seen: it does not suspend anything again until it was heard of. */
export const resumeReclaim = (central: CentralStore): Promise<void> =>
  write(central, ({ nodes }) => {
    const silent = [...nodes.values()].filter(({ isAlive }) => !isAlive);
    const seen = silent.map(({ name, entry }) => [name, String(entry.revision)]);
    return { seen: Object.fromEntries(seen) };
  });

async function write(
  central: CentralStore,
  next: (view: Awaited<ReturnType<typeof readReclaim>>) => Partial<Brake>,
): Promise<void> {
  const { store, keys } = central;
  const view = await readReclaim(central);
  const brake = { ...NO_BRAKE, ...next(view) };
  const value = JSON.stringify(brake);
  // Older reclaimers read only the shared key, which nodes can write too.
  const changes = [
    { key: keys.brake, value },
    { key: keys.pause, ...(brake.suspended !== "" && { value }) },
    ...(brake.suspended === "" ? [] : await checkAfterPause(central)),
  ];
  const conditions = [{ key: keys.brake, is: view.brakeEntry?.revision ?? "absent" }] as const;
  const outcome = await settle(store, conditions, changes);
  if (!outcome.made)
    throw new BrokerError(
      "stale-call",
      "reclaim was paused or resumed by another process meanwhile",
      {
        hint: "check it with cocoon-net reclaim list, then run this command again",
      },
    );
}

/** Without a cloud, an operator pauses after a restore of the store. No node may have noticed it, so all check the store now. */
async function checkAfterPause({ store, keys }: CentralStore): Promise<readonly KeyChange[]> {
  const [config] = await store.get([keys.config]);
  if (isCloud(understood(keys, config, readClusterConfig)?.platform)) return [];
  return [{ key: keys.rollback, value: await markerText({ store, keys }) }];
}
