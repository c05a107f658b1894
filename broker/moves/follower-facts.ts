// What the follower learns from the ledger, the ports and the other nodes' lists of departures.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { applicantOf, isKnownMac } from "#core/decide/guest-address.ts";
import { reservationFor } from "#core/decide/reserve.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Millis } from "#core/time.ts";
import { type Departures, readDepartures } from "#cluster/moves/departures.ts";
import type { KeyView } from "#broker/cluster/followed-keys.ts";
import type { FollowOptions, Follower } from "./follow-guests.ts";
import type { MovePorts } from "./move-ports.ts";

export interface FollowerNode {
  readonly node: string;
  readonly ledger: Ledger;
  readonly pool: Pool;
  readonly ports: MovePorts;
  /** How far the wall clock is ahead of the ledger's. */
  readonly ahead: () => Millis;
}

type LocalFacts = Pick<
  FollowOptions,
  "hasAddress" | "hasOnlyOldLease" | "isNewcomer" | "firstSeen"
>;

export function localFacts({ ledger, pool, ports, ahead }: FollowerNode): LocalFacts {
  /** A lease from the time of the MAC's present port is its VM's, even if that VM is idle. */
  function isNewerThanLeases(mac: Mac): boolean {
    const seen = ports.firstSeen(mac) ?? Infinity;
    return ledger.heldByGuest(mac).every(({ since }) => since + ahead() < seen);
  }
  return {
    hasAddress(mac: Mac, ip: Ip) {
      // An earlier release kept the reservation of an address that left.
      const isAwaited = reservationFor(ledger, applicantOf({ mac }))?.ip === ip;
      const isKnown = isAwaited
        ? ledger.heldByGuest(mac).length > 0
        : isKnownMac(ledger, pool, mac);
      return ledger.offers.of(mac) !== undefined || (isKnown && !ports.hasSent(mac, ip));
    },
    hasOnlyOldLease: (mac) =>
      !ports.isPresent(mac) &&
      isNewerThanLeases(mac) &&
      (ledger.offers.of(mac) ?? reservationFor(ledger, applicantOf({ mac }))) === undefined,
    isNewcomer: (mac) => ports.isNewcomer(mac),
    firstSeen: (mac) => ports.firstSeen(mac),
  };
}

interface VmWatchers {
  readonly departures: { note(mac: Mac): void };
  readonly stranded: { note(mac: Mac, source: Ip): void };
  readonly follower: Follower;
  /** An address waits elsewhere for a VM's name. */
  readonly awaitsNames: () => boolean;
}

/** Passes on the VMs that have a lease here, and each one that a port shows from now on. */
export function noteVms(here: FollowerNode, watchers: VmWatchers): void {
  const { departures, stranded, follower, awaitsNames } = watchers;
  for (const { mac } of here.ledger.leases()) if (mac !== undefined) departures.note(mac);
  here.ports.watch((mac, frame) => {
    departures.note(mac);
    if (frame?.source !== undefined) stranded.note(mac, frame.source);
    // A paused VM keeps its port, and must not fetch its address back.
    if (frame !== undefined && awaitsNames()) wakeByName(here, follower, mac);
  });
}

/** The MAC has sent a frame. The host's name for it counts only for a VM's first interface. */
function wakeByName({ ledger, ports }: FollowerNode, follower: Follower, mac: Mac): void {
  const record = ledger.vms.ofMac(mac);
  if (record !== undefined)
    return follower.wake(mac, record.macs[0] === mac ? record.name : undefined);
  // The port may go while it is read. The VM's next frame tries again.
  void ports.cocoonName(mac).then(
    (name) => follower.wake(mac, name),
    () => undefined,
  );
}

/** A VM that a crashed node lists counts only if it was here in time. */
export const departuresFor = (
  { node, ports }: FollowerNode,
  follower: Follower,
): KeyView<Departures> => ({
  prefixes: (keys) => [keys.departures()],
  parse({ key, value }, keys) {
    const listed = key === keys.departures(node) ? undefined : readDepartures(value);
    if (listed === undefined) return undefined;
    const { vms, late, latest } = listed;
    const wereHere = [...late].filter(([mac]) => (ports.firstSeen(mac) ?? Infinity) <= latest);
    return new Map([...wereHere, ...vms]);
  },
  take: (values) => follower.take(values.values()),
});
