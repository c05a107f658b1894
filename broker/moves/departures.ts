// Notes the VMs whose port has just gone, and lists them in the store, so that the node of a migrated VM finds its address.

import type { Ip, Mac } from "#core/address/address.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { MAX_DEPARTURES, readDepartures, writeDepartures } from "#cluster/moves/departures.ts";
import type { StoreLink } from "#broker/cluster/store-link.ts";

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
  /** Never steps back. */
  readonly now: () => Millis;
}

export interface DepartureList {
  /** The MAC's port or lease may have changed. */
  note(mac: Mac): void;
  hasJustLeft(mac: Mac): boolean;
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
  const left = new BoundedMap<Mac, { readonly ip: Ip; until: Millis }>(MAX_DEPARTURES);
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
        for (const [mac, ip] of readDepartures(entry?.value ?? "") ?? [])
          if (!isPresent(mac)) left.set(mac, { ip, until: now() + JUST_LEFT });
      }
      for (const [mac, { until }] of left) if (until <= now()) left.delete(mac);
      listed = [...left.values()];
      const vms = new Map(left.entries().map(([mac, { ip }]) => [mac, ip]));
      return [vms.size === 0 ? { key } : { key, value: writeDepartures(vms) }];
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
      checkUnplaced(mac, hasPort);
    },
    hasJustLeft: (mac) => now() < (left.get(mac)?.until ?? 0),
    note(mac) {
      const before = running.get(mac);
      const ip = isPresent(mac) ? addressOf(mac) : undefined;
      if (ip !== undefined) {
        running.set(mac, ip);
        if (left.delete(mac)) publisher.touch();
      }
      if (ip !== undefined || before === undefined) return;
      running.delete(mac);
      // A VM that released its address first has none to take along.
      if (addressOf(mac) !== before) return;
      left.set(mac, { ip: before, until: now() + UNHEARD });
      publisher.touch();
    },
  };
  return list;
}
