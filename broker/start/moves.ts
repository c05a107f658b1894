// Joins the node's part in moves to its ledger, its pool and its cloud.

import { join } from "node:path";
import type { Ip, Mac } from "#core/address/address.ts";
import { inWords } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import type { Elsewhere } from "#core/ports.ts";
import { isOfPool } from "#core/space/pool.ts";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { RECENT_VMS_FILE, SEEN_MOVES_FILE } from "#state/member-file.ts";
import type { Keeper } from "#broker/keeper.ts";
import { isOfReservation, keepClusterNames } from "#broker/moves/cluster-names.ts";
import { type ClusterReservations, whyImmovable } from "#broker/moves/cluster-reservations.ts";
import { listDepartures } from "#broker/moves/departures.ts";
import { addressFetcher } from "#broker/moves/fetch-address.ts";
import { keepFetchFailures } from "#broker/moves/fetch-failures.ts";
import { splitFloating } from "#broker/moves/floating-vms.ts";
import { createFollower } from "#broker/moves/follow-guests.ts";
import { departuresFor, localFacts, noteVms } from "#broker/moves/follower-facts.ts";
import type { Moves } from "#broker/moves/moves.ts";
import { watchRollback } from "#broker/moves/notice-rollback.ts";
import { watchStrandedVms } from "#broker/moves/stranded-vms.ts";
import { handOverDeparted } from "#broker/moves/orderly-stop.ts";
import { watchOrphans } from "#broker/moves/orphaned-vms.ts";
import { keepRecentVms, readRecentVms } from "#broker/moves/recent-vms.ts";
import { type MovingNode, type Parts, ownMoves, returnsOf } from "./own-moves.ts";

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
    failures.forgetArrived();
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
  const failures = keepFetchFailures({ node, ledger, ports, isOwn, now });
  const stranded = watchStrandedVms({
    node,
    follows: config.follow,
    joined,
    ports,
    isServed: (mac, ip) => isOwn(ip) || ledger.heldByGuest(mac).length > 0,
    now,
  });
  health.warn("follow", () => failures.reports([...stranded.reports(), ...orphans.reports()]));
  health.warn("floating", () => splitFloating(ledger, (ip) => isOfPool(pool, ip)));
  const here = { node, ledger, pool, ports, ahead: () => host.clock.ahead() };
  const follower = createFollower({
    ...localFacts(here),
    follows: config.follow,
    fetch,
    isOwn,
    now,
    comingFor,
    orphanOf: (vm) => orphans.claimFor(vm),
    reservedFor: (name) => names.addressOf(name),
    failed(vm, ip, { message: why }) {
      telemetry.log.warn(`${failures.note(vm, ip, why).what}: ${why}`);
    },
  });
  if (immovable === undefined) noteVms(here, { departures, stranded, follower, awaitsNames });
  if (config.follow) {
    ports.watch((mac) => follower.note(mac));
    storeLink.follow(departuresFor(here, follower));
  }
  host.services.onCommit((changes) => {
    if (!changes.some(isOfReservation)) return;
    names.touch();
    failures.forgetReserved();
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
