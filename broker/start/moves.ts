// Joins the node's part in moves to its ledger, its pool and its cloud.

import { join } from "node:path";
import { type Ip, type Mac, parseMac } from "#core/address/address.ts";
import { applicantOf, isKnownMac } from "#core/decide/guest-address.ts";
import { reservationFor } from "#core/decide/reserve.ts";
import { inWords } from "#core/errors.ts";
import type { Change } from "#core/ledger/record.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import type { Elsewhere } from "#core/ports.ts";
import { isOfPool } from "#core/space/pool.ts";
import { HOUR } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { readDepartures } from "#cluster/moves/departures.ts";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { RECENT_VMS_FILE, SEEN_MOVES_FILE } from "#state/member-file.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { Keeper } from "#broker/keeper.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";
import { keepClusterNames } from "#broker/moves/cluster-names.ts";
import type { ClusterReservations } from "#broker/moves/cluster-reservations.ts";
import { listDepartures } from "#broker/moves/departures.ts";
import { addressFetcher } from "#broker/moves/fetch-address.ts";
import { splitFloating } from "#broker/moves/floating-vms.ts";
import { createFollower } from "#broker/moves/follow-guests.ts";
import type { Moves } from "#broker/moves/moves.ts";
import { watchRollback } from "#broker/moves/notice-rollback.ts";
import { watchStrandedVms } from "#broker/moves/stranded-vms.ts";
import { handOverDeparted } from "#broker/moves/orderly-stop.ts";
import { watchOrphans } from "#broker/moves/orphaned-vms.ts";
import { keepRecentVms, readRecentVms } from "#broker/moves/recent-vms.ts";
import { type MovingNode, type Parts, ownMoves, returnsOf } from "./own-moves.ts";

const NOT_FETCHED = "follow";
const MAX_REPORTS = 8;

export interface Moving extends Elsewhere {
  readonly moves: Moves;
  readonly tasks: readonly Keeper[];
  readonly reservations: ClusterReservations;
  /** Whether the VM's address is on its way here. */
  awaits(mac: Mac): boolean;
  /** Resolves when the broker may stop. */
  readonly handOverDeparted: () => Promise<void>;
}

export function wireMoves(host: MovingNode, parts: Parts): Moving {
  const { config, recorded, pool, ports, health, telemetry } = host;
  const { ledger } = host.services;
  const { nodeName: node } = recorded;
  const { joined, storeLink } = parts;
  const now = (): number => performance.now();
  const isOwn = (ip: Ip): boolean => isOfPool(pool, ip) && !ledger.isWithheld(ip);
  const immovable = whyImmovable(recorded);
  const recentFile = join(config.stateDir, RECENT_VMS_FILE);
  const recent = keepRecentVms(
    recentFile,
    () => departures.recent(),
    ({ message }) =>
      telemetry.log.warn(`after a crash, migrated VMs may need cocoon-net move: ${message}`),
  );
  const departures = listDepartures({
    recent: readRecentVms(recentFile),
    started: () => recent.touch(),
    node,
    storeLink,
    now,
    isPresent: (mac) => ports.isPresent(mac),
    ranJustBefore: ports.ranJustBefore(),
    addressOf: (mac) => ledger.heldByGuest(mac)[0]?.ip,
  });
  const names = keepClusterNames({ ledger, isOwn, joined, storeLink, health });
  const orphans = watchOrphans({
    node,
    ledger,
    isOwn,
    ports,
    joined,
    storeLink,
    lost: (ip, old) =>
      telemetry.log.warn(
        `the reservation of ${ip} on ${old} has ended: this node has its block now`,
      ),
  });
  const rollback = watchRollback({
    node,
    path: join(config.stateDir, SEEN_MOVES_FILE),
    noticed: () =>
      telemetry.log.warn("the store has lost moves or blocks, so every node checks it again"),
    trouble: (thrown) =>
      telemetry.log.warn(`a restore of the store may go unnoticed: ${inWords(thrown)}`),
  });
  const moves: Moves = ownMoves(host, parts, { departures, rollback }, (event) => {
    if (event.event === "address.arrived") returns.note(event.ip);
    if (event.event === "address.left") departures.extend();
    names.touch();
    orphans.touch();
    for (const [ip] of failures) if (isOwn(ip)) failures.delete(ip);
  });
  const fetch = addressFetcher({
    node,
    isCloud: isCloud(recorded.platform),
    joined,
    now,
    openHands: openCloudHands,
    onEnd: (listener) => moves.onEnd(listener),
  });
  const returns = returnsOf(host, parts, fetch);
  const awaitsNames = (): boolean =>
    names.elsewhere().some(() => true) ||
    orphans.elsewhere().some(({ name }) => name !== undefined);
  const comingFor = (mac: Mac): Ip | undefined => joined() && moves.comingFor(mac);
  const failures = new BoundedMap<Ip, { report: ProblemReport; at: number; vm: string }>(
    MAX_REPORTS,
  );
  const stranded = watchStrandedVms({
    node,
    follows: config.follow,
    joined,
    ports,
    isServed: (mac, ip) => isOwn(ip) || ledger.heldByGuest(mac).length > 0,
    now,
  });
  /** The remedy would take the address from the node on which such a VM runs by now. */
  function hasLeft(vm: string): boolean {
    const mac = parseMac(vm) ?? ledger.vms.get(vm)?.macs[0];
    return mac !== undefined && ports.portName(mac) === undefined;
  }
  health.warn(NOT_FETCHED, () => {
    const failed = [...failures].filter(
      ([ip, { at, vm }]) => !isOwn(ip) && now() - at <= HOUR && !hasLeft(vm),
    );
    return [
      ...failed.map(([, { report }]) => report),
      ...[...stranded.reports(), ...orphans.reports()].filter(
        (report) => !failed.some(([ip]) => ip === report.ip),
      ),
    ];
  });
  health.warn("floating", () => splitFloating(ledger, (ip) => isOfPool(pool, ip)));
  /** A lease from the time of the MAC's present port is its VM's, even if that VM is idle. */
  function isNewerThanLeases(mac: Mac): boolean {
    const seen = ports.firstSeen(mac) ?? Infinity;
    const ahead = host.clock.ahead();
    return ledger.heldByGuest(mac).every(({ since }) => since + ahead < seen);
  }
  const follower = createFollower({
    follows: config.follow,
    fetch,
    isOwn,
    now,
    comingFor,
    hasAddress(mac, ip) {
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
    orphanOf: (vm) => orphans.claimFor(vm),
    reservedFor: (name) => names.addressOf(name),
    failed(vm, ip, { message: why }) {
      const report = problemOf("follow/failed", { vm, ip, node, why });
      telemetry.log.warn(`${report.what}: ${why}`);
      failures.set(ip, { report, vm, at: now() });
    },
  });
  if (immovable === undefined) {
    for (const { mac } of ledger.leases()) if (mac !== undefined) departures.note(mac);
    ports.watch((mac, frame) => {
      departures.note(mac);
      if (frame?.source !== undefined) stranded.note(mac, frame.source);
      // A paused VM keeps its port, and must not fetch its address back.
      if (frame === undefined || !awaitsNames()) return;
      const record = ledger.vms.ofMac(mac);
      if (record !== undefined)
        follower.wake(mac, record.macs[0] === mac ? record.name : undefined);
      // The port may go while it is read. The VM's next frame tries again.
      else
        void ports.cocoonName(mac).then(
          (name) => follower.wake(mac, name),
          () => undefined,
        );
    });
  }
  if (config.follow) ports.watch((mac) => follower.note(mac));
  host.services.onCommit((changes) => {
    if (!changes.some(isOfReservation)) return;
    names.touch();
    for (const [ip, { vm: name }] of failures)
      if (ledger.reservations.of({ kind: "vm", name }) !== undefined) failures.delete(ip);
  });
  if (config.follow)
    storeLink.follow({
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
  return {
    moves,
    tasks: [names, follower, stranded, returns, orphans, recent, rollback],
    reservations: { node, names, orphans, fetch, immovable, joined },
    awaits: (mac) => follower.awaits(mac) || comingFor(mac) !== undefined,
    bring: (vm) => follower.bring(vm),
    awaitsNames,
    handOverDeparted() {
      ports.refresh(departures.recent().keys());
      const isOfCluster = (ip: Ip): boolean => ledger.reservations.at(ip)?.cluster === true;
      const isAsked = (): boolean => moves.isAsked();
      return handOverDeparted({ node, joined, departures, isAsked, isOfCluster, now });
    },
  };
}

const isOfReservation = (change: Change): boolean =>
  change.op === "put"
    ? change.record.kind === "reservation"
    : change.key.startsWith("cursor reserved:");

function whyImmovable(recorded: PoolFile): string | undefined {
  const { platform } = recorded;
  if (!isCloud(platform)) return undefined;
  if (!capabilitiesOf(platform).movesAddresses)
    return `single addresses cannot move on ${platform}`;
  return machineOf(recorded).machine === undefined
    ? "addresses of an adopted cloud node cannot move"
    : undefined;
}
