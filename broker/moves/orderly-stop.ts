// Before an orderly stop, lets the other nodes fetch the addresses of the VMs that have just left.

import { setTimeout as delay } from "node:timers/promises";
import type { Ip } from "#core/address/address.ts";
import type { Feature } from "#core/cluster/move.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { readNamed } from "#cluster/read-all.ts";
import { MAX_NODES } from "#cluster/read-nodes.ts";
import { readSession, valueIn } from "#cluster/records.ts";
import { within } from "#io/wait.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import type { DepartureList } from "./departures.ts";

/** A VM that no node asks for within this time has stopped, and has not migrated. */
const QUIET: Millis = 5 * SECOND;
/** systemd kills the broker after 20 s, and the rest of the stop needs a part of that. */
const LIMIT: Millis = 10 * SECOND;
const POLL: Millis = 50;

export interface StopOptions {
  readonly node: string;
  readonly joined: () => Pick<Joined, "central"> | undefined;
  readonly departures: Pick<DepartureList, "unfetched">;
  /** Whether another node has asked for an address, and has no answer yet. */
  readonly isAsked: () => boolean;
  /** Whether a node may fetch the address without the setting `follow`. */
  readonly isOfCluster: (ip: Ip) => boolean;
  /** Never steps back. */
  readonly now: () => Millis;
}

export async function handOverDeparted(options: StopOptions): Promise<void> {
  const { joined, departures, isAsked, now } = options;
  const end = now() + LIMIT;
  let askedAt = -Infinity;
  let isFollowed: boolean | undefined;
  for (; now() < end; await delay(POLL)) {
    const central = joined()?.central;
    if (central === undefined) return;
    if (isAsked()) {
      askedAt = now();
      continue;
    }
    const awaited = departures
      .unfetched()
      .filter(({ at }) => now() < Math.max(at, askedAt) + QUIET);
    if (awaited.length === 0) return;
    if (awaited.some(({ ip }) => options.isOfCluster(ip))) continue;
    const asking = (): Promise<boolean> => hasFollower(central, options.node).catch(() => false);
    isFollowed ??= await within(Math.min(QUIET, end - now()), asking(), () => false);
    if (!isFollowed) return;
  }
}

/** An earlier release does not say whether it follows VMs. */
async function hasFollower({ store, keys }: Joined["central"], own: string): Promise<boolean> {
  return (await readNamed(store, keys.sessions(), MAX_NODES)).some((entry) => {
    const features = valueIn(entry, readSession)?.features ?? [];
    return entry.name !== own && !features.includes("no-follow" satisfies Feature);
  });
}
