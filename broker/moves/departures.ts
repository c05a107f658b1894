// Notes the VMs whose port has just gone, and lists them in the store, so that the node of a migrated VM finds its address.

import type { Ip, Mac } from "#core/address/address.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import {
  type Departures,
  MAX_DEPARTURES,
  readDepartures,
  writeDepartures,
} from "#cluster/moves/departures.ts";
import type { StoreLink } from "#broker/cluster/store-link.ts";
import type { RecentVms } from "./recent-vms.ts";

/** For so long after the store has heard of it, a VM has just left. */
const JUST_LEFT: Millis = 30 * SECOND;
/** A migration during an outage of the store counts for so long. */
const UNHEARD: Millis = 5 * MINUTE;
/** Departures that end within this time share a write. */
const SLACK: Millis = 5 * SECOND;
/** Between two checks of a VM that has not used its moved address yet. */
const UNPLACED: Millis = SECOND / 2;

export interface DepartureOptions {
  readonly node: string;
  readonly storeLink: Pick<StoreLink, "publish">;
  readonly isPresent: (mac: Mac) => boolean;
  /** The address of the MAC's DHCP lease, if it can move. */
  readonly addressOf: (mac: Mac) => Ip | undefined;
  /** The MACs that ran until this broker's predecessor ended a moment ago. A port that is gone now has just gone. */
  readonly ranJustBefore?: readonly Mac[];
  /** The VMs of a predecessor that may have ended long ago, or in another boot. */
  readonly recent?: RecentVms | undefined;
  /** A VM has started to run. */
  readonly started?: () => void;
  /** Never steps back. */
  readonly now: () => Millis;
}

interface Departure {
  readonly ip: Ip;
  /** When this broker saw the port go. */
  readonly at: Millis;
  until: Millis;
  /** Set where nobody saw the port go: see {@link RecentVms}. */
  readonly latest?: Millis;
}

export interface DepartureList {
  /** The MAC's port or lease may have changed. */
  note(mac: Mac): void;
  /** `seen`: when the MAC appeared on the node that asks, on the wall clock. */
  hasJustLeft(mac: Mac, seen?: Millis): boolean;
  /** The VMs that run or have just left. */
  recent(): Departures;
  /** An address has left. The departures that still wait get more time, because a large evacuation may be slow. */
  extend(): void;
  /** The departures whose addresses are still here. */
  unfetched(): readonly Departure[];
  /** The MAC's address has followed it here. The VM may move on before it uses the address, or have done so. */
  followed(mac: Mac, hasPort: () => boolean): void;
}

export function listDepartures(options: DepartureOptions): DepartureList {
  const { now, isPresent, addressOf } = options;
  const running = new Map<Mac, Ip>();
  for (const mac of options.ranJustBefore ?? []) {
    const ip = addressOf(mac);
    if (ip !== undefined) running.set(mac, ip);
  }
  const left = new BoundedMap<Mac, Departure>(MAX_DEPARTURES);
  const { vms: recent = [], latest = 0 } = options.recent ?? {};
  for (const [mac, ip] of recent)
    if (!isPresent(mac)) left.set(mac, { ip, at: -Infinity, until: now() + UNHEARD, latest });
  const addresses = (isLate: boolean): Departures =>
    new Map(
      [...left].flatMap(([mac, one]) =>
        (one.latest !== undefined) === isLate && now() < one.until ? [[mac, one.ip]] : [],
      ),
    );
  /** The entries of the last list for the store; undefined before the first. */
  let listed: readonly { until: Millis }[] | undefined;

  const publisher = options.storeLink.publish({
    name: "departures",
    lifetime: async () => JUST_LEFT / SECOND,
    async keys({ central }) {
      const key = central.keys.departures(options.node);
      if (listed === undefined) {
        // Takes over the list of a broker that stopped a moment ago.
        const [entry] = await central.store.get([key]);
        for (const [mac, ip] of readDepartures(entry?.value ?? "")?.vms ?? [])
          if (!isPresent(mac)) left.set(mac, { ip, at: -Infinity, until: now() + JUST_LEFT });
      }
      for (const [mac, { until }] of left) if (until <= now()) left.delete(mac);
      listed = [...left.values()];
      const value = writeDepartures({ vms: addresses(false), late: addresses(true), latest });
      return [left.size === 0 ? { key } : { key, value }];
    },
    published() {
      for (const one of listed ?? []) one.until = Math.min(one.until, now() + JUST_LEFT);
      if (left.size === 0) return undefined;
      return Math.min(...left.values().map(({ until }) => until)) - now() + SLACK;
    },
  });
  /** Only a MAC that has used its address is present, so nothing reports the end of an unplaced one's port. */
  const unplaced = new Set<Mac>();
  function checkUnplaced(mac: Mac, hasPort: () => boolean): void {
    const ip = addressOf(mac);
    if (ip !== undefined && !isPresent(mac) && hasPort())
      return void setTimeout(checkUnplaced, UNPLACED, mac, hasPort).unref();
    unplaced.delete(mac);
    if (ip !== undefined && !left.has(mac)) running.set(mac, ip);
    list.note(mac);
  }

  const list: DepartureList = {
    followed(mac, hasPort) {
      // An earlier departure from this node is over.
      if (left.delete(mac)) publisher.touch();
      if (unplaced.has(mac)) return;
      unplaced.add(mac);
      options.started?.();
      checkUnplaced(mac, hasPort);
    },
    hasJustLeft(mac, seen = Infinity) {
      const departure = left.get(mac);
      return now() < (departure?.until ?? 0) && seen <= (departure?.latest ?? Infinity);
    },
    recent() {
      const vms = new Map([...addresses(false), ...running]);
      for (const mac of unplaced) {
        const ip = addressOf(mac);
        if (ip !== undefined) vms.set(mac, ip);
      }
      return vms;
    },
    extend() {
      for (const one of list.unfetched())
        if (now() < one.until)
          one.until = Math.max(one.until, Math.min(now() + JUST_LEFT, one.at + UNHEARD));
    },
    unfetched: () => [...left].flatMap(([mac, one]) => (addressOf(mac) === one.ip ? one : [])),
    note(mac) {
      const before = running.get(mac);
      const ip = isPresent(mac) ? addressOf(mac) : undefined;
      if (ip !== undefined) {
        running.set(mac, ip);
        if (ip !== before) options.started?.();
        if (left.delete(mac)) publisher.touch();
      }
      if (ip !== undefined || before === undefined) return;
      running.delete(mac);
      // A VM that released its address first has none to take along.
      if (addressOf(mac) !== before) return;
      left.set(mac, { ip: before, at: now(), until: now() + UNHEARD });
      publisher.touch();
    },
  };
  return list;
}
