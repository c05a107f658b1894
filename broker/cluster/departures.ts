// Task: notes the VMs whose port has just gone, and lists them in the store, so that the node of a migrated VM finds its address.

import type { Ip, Mac } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import { MAX_DEPARTURES, readDepartures, writeDepartures } from "#cluster/moves/departures.ts";
import { settle } from "#cluster/settle.ts";
import type { Session } from "#cluster/store.ts";
import type { Joined } from "./joined.ts";

/** For so long after the store has heard of it, a VM has just left. */
const JUST_LEFT: Millis = 30 * SECOND;
/** A migration during an outage of the store counts for so long. */
const UNHEARD: Millis = 5 * MINUTE;
/** Departures that end within this time share a write. */
const SLACK: Millis = 5 * SECOND;

export interface DepartureOptions {
  readonly node: string;
  readonly joined: () => Joined | undefined;
  readonly isPresent: (mac: Mac) => boolean;
  /** The address of the MAC's DHCP lease, if it can move. */
  readonly addressOf: (mac: Mac) => Ip | undefined;
  /** The MACs that ran until this broker's predecessor ended a moment ago. A port that is gone now has just gone. */
  readonly ranJustBefore?: readonly Mac[];
  /** Never steps back. */
  readonly now: () => Millis;
}

export interface DepartureList extends Keeper {
  /** The MAC's port or lease may have changed. */
  note(mac: Mac): void;
  hasJustLeft(mac: Mac): boolean;
}

export function listDepartures(options: DepartureOptions): DepartureList {
  const { now, isPresent, addressOf } = options;
  const running = new Map<Mac, Ip>();
  for (const mac of options.ranJustBefore ?? []) {
    const ip = addressOf(mac);
    if (ip !== undefined) running.set(mac, ip);
  }
  const left = new Map<Mac, { readonly ip: Ip; until: Millis }>();
  let written: { readonly joined: Joined; readonly text: string | undefined } | undefined;
  /** The key's own session. A broker that stops leaves it open, so that the list outlives a short restart. */
  let session: Session | undefined;
  let isRecalled = false;

  /** Takes over the list of a broker that stopped a moment ago. */
  async function recall({ central: { store, keys } }: Joined): Promise<void> {
    const [entry] = await store.get([keys.departures(options.node)]);
    for (const [mac, ip] of readDepartures(entry?.value ?? "") ?? [])
      if (!isPresent(mac)) left.set(mac, { ip, until: now() + JUST_LEFT });
    isRecalled = true;
  }

  async function renew(next: Session | undefined): Promise<void> {
    const before = session;
    session = next;
    // A session that cannot be closed expires.
    await before?.close().catch(() => undefined);
  }

  async function publish(joined: Joined): Promise<void> {
    const { central, member } = joined;
    const listed = [...left];
    const vms = new Map(listed.map(([mac, { ip }]) => [mac, ip]));
    const text = vms.size === 0 ? undefined : writeDepartures(vms);
    if (text === written?.text && (text === undefined || written?.joined === joined)) return;
    const key = central.keys.departures(options.node);
    if (text !== undefined && (session?.ended.aborted !== false || written?.joined !== joined))
      await renew(await central.store.session(JUST_LEFT / SECOND));
    const change = text === undefined || !session ? { key } : { key, value: text, session };
    const { made } = await settle(central.store, [member.fence], [change]);
    if (!made) throw new BrokerError("stale-call", "the node's session changed");
    written = { joined, text };
    if (text === undefined) await renew(undefined);
    for (const [, one] of listed) one.until = Math.min(one.until, now() + JUST_LEFT);
  }

  const keeper = createKeeper({
    name: "departures",
    // The control loop reports a failing store, and the keeper tries again.
    trouble: () => undefined,
    async look() {
      for (const [mac, { until }] of left) if (until <= now()) left.delete(mac);
      const joined = options.joined();
      if (joined !== undefined && !isRecalled) await recall(joined);
      if (joined !== undefined) await publish(joined);
      if (left.size === 0) return undefined;
      return Math.min(...left.values().map(({ until }) => until)) - now() + SLACK;
    },
  });
  return {
    ...keeper,
    hasJustLeft: (mac) => now() < (left.get(mac)?.until ?? 0),
    note(mac) {
      const before = running.get(mac);
      const ip = isPresent(mac) ? addressOf(mac) : undefined;
      if (ip !== undefined) {
        running.set(mac, ip);
        if (left.delete(mac)) keeper.touch();
      }
      if (ip !== undefined || before === undefined) return;
      running.delete(mac);
      // A VM that released its address first has none to take along.
      if (addressOf(mac) !== before) return;
      left.set(mac, { ip: before, until: now() + UNHEARD });
      const [oldest] = left.keys();
      if (left.size > MAX_DEPARTURES && oldest !== undefined) left.delete(oldest);
      keeper.touch();
    },
  };
}
