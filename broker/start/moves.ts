// Joins the node's part in moves to its ledger, its pool and its cloud.

import type { Ip, Mac } from "#core/address/address.ts";
import type { NodeSite } from "#core/address/node-site.ts";
import { containsIp } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { applicantOf, isKnownMac } from "#core/decide/guest-address.ts";
import { reservationFor } from "#core/decide/reserve.ts";
import { inWords } from "#core/errors.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Change } from "#core/ledger/record.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import type { Clock, Elsewhere, LinkWitness } from "#core/ports.ts";
import { isOfPool } from "#core/space/pool.ts";
import { HOUR } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { BoundedMap } from "#core/bounded-map.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { readDepartures } from "#cluster/moves/departures.ts";
import { readPeer } from "#cluster/peers.ts";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { Config } from "#config/load.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import type { Keeper } from "#broker/keeper.ts";
import type { Health, ProblemReport } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import type { Leasing } from "#broker/leasing/writer.ts";
import { keepClusterNames } from "#broker/moves/cluster-names.ts";
import type { ClusterReservations } from "#broker/moves/cluster-reservations.ts";
import { type DepartureList, listDepartures } from "#broker/moves/departures.ts";
import { addressFetcher } from "#broker/moves/fetch-address.ts";
import { splitFloating } from "#broker/moves/floating-vms.ts";
import { createFollower } from "#broker/moves/follow-guests.ts";
import type { Joined } from "#broker/cluster/joined.ts";
import type { LeaseMirror } from "#broker/cluster/lease-mirror.ts";
import type { MovePorts } from "#broker/moves/move-ports.ts";
import { type Moves, createMoves } from "#broker/moves/moves.ts";
import { ownInCloud } from "#broker/moves/own-in-cloud.ts";
import { type Returns, returnUnused } from "#broker/moves/return-addresses.ts";
import type { PeerFeedOptions } from "#broker/cluster/peer-feed.ts";
import type { SelfFence } from "#broker/cluster/self-fence.ts";
import type { StoreLink } from "#broker/cluster/store-link.ts";
import { watchStrandedVms } from "#broker/moves/stranded-vms.ts";

const [MOVED, LATE, MISSING, NOT_FETCHED] = [
  "moved-addresses",
  "moves",
  "missing-addresses",
  "follow",
] as const;
const HOMELESS = "homeless-addresses";
const MAX_REPORTS = 8;

export interface MovingNode {
  readonly config: Pick<Config, "follow" | "bgp">;
  readonly recorded: PoolFile;
  readonly served: { readonly recorded: PoolFile };
  readonly pool: Pool;
  readonly owner: Pick<AddressOwner, "write" | "settle">;
  readonly services: {
    readonly ledger: Ledger;
    readonly leasing: Leasing;
    onCommit(action: (changes: readonly Change[]) => void): void;
  };
  readonly ports: MovePorts;
  readonly site: () => Promise<NodeSite>;
  /** Absent where the store is not the source of the routes between nodes. */
  readonly peers?: PeerFeedOptions | undefined;
  /** Absent in a cloud. */
  readonly link?: LinkWitness | undefined;
  readonly clock: Clock & { ahead(): number };
  readonly health: Health;
  readonly telemetry: Telemetry;
}

interface Parts {
  readonly mirror: LeaseMirror;
  readonly selfFence: SelfFence;
  readonly joined: () => Joined | undefined;
  readonly storeLink: StoreLink;
}

export interface Moving extends Elsewhere {
  readonly moves: Moves;
  readonly tasks: readonly Keeper[];
  readonly reservations: ClusterReservations;
  /** Whether the VM's address is on its way here. */
  awaits(mac: Mac): boolean;
}

export function wireMoves(host: MovingNode, parts: Parts): Moving {
  const { config, recorded, pool, ports, health, telemetry } = host;
  const { ledger } = host.services;
  const { nodeName: node } = recorded;
  const { joined, storeLink } = parts;
  const now = (): number => performance.now();
  const isOwn = (ip: Ip): boolean => isOfPool(pool, ip) && !ledger.isWithheld(ip);
  const immovable = whyImmovable(recorded);
  const departures = listDepartures({
    node,
    storeLink,
    now,
    isPresent: (mac) => ports.isPresent(mac),
    ranJustBefore: ports.ranJustBefore(),
    addressOf: (mac) => ledger.heldByGuest(mac)[0]?.ip,
  });
  const names = keepClusterNames({ ledger, isOwn, joined, storeLink, health });
  const returns = isCloud(recorded.platform) ? undefined : returnsOf(host, parts);
  const moves = ownMoves(host, parts, departures, (event) => {
    if (event.event === "address.arrived") returns?.note(event.ip);
    names.touch();
    for (const [ip] of failures) if (isOwn(ip)) failures.delete(ip);
  });
  const inCloud = isCloud(recorded.platform);
  const fetch = addressFetcher({ node, isCloud: inCloud, joined, now, openHands: openCloudHands });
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
  health.warn(NOT_FETCHED, () => {
    const failed = [...failures].filter(([ip, { at }]) => !isOwn(ip) && now() - at <= HOUR);
    return [
      ...failed.map(([, { report }]) => report),
      ...stranded.reports().filter((report) => !failed.some(([ip]) => ip === report.ip)),
    ];
  });
  health.warn("floating", () => splitFloating(ledger, (ip) => isOfPool(pool, ip)));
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
    isNewcomer: (mac) => ports.isNewcomer(mac),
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
      const record = frame && ledger.vms.ofMac(mac);
      if (record?.macs[0] === mac) follower.wake(mac, record.name);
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
      parse: ({ key, value }, keys) =>
        key === keys.departures(node) ? undefined : readDepartures(value),
      take: (values) => follower.take(values.values()),
    });
  return {
    moves,
    tasks: [names, follower, stranded, ...(returns === undefined ? [] : [returns])],
    reservations: { node, names, fetch, immovable, joined },
    awaits: (mac) => follower.awaits(mac) || comingFor(mac) !== undefined,
    bring: (vm) => follower.bring(vm),
    awaitsNames: () => names.elsewhere().some(() => true),
  };
}

function returnsOf(host: MovingNode, { joined }: Parts): Returns {
  const { config, health, telemetry } = host;
  const { nodeName: node } = host.recorded;
  return returnUnused({
    owner: host.owner,
    ports: host.ports,
    node,
    joined,
    ledger: host.services.ledger,
    holdings: () => holdingsOf(host.served.recorded),
    returned: (ip, home) =>
      home === undefined
        ? telemetry.log.info(`${ip} is unused and its block has no node, so it is free again`)
        : telemetry.record({ event: "address.left", ip, to: home }),
    homeless: (ips) =>
      health.warn(
        HOMELESS,
        ips.length === 0 || config.bgp ? [] : [problemOf(HOMELESS, { ips, node })],
      ),
  });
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

function ownMoves(
  host: MovingNode,
  parts: Parts,
  departures: DepartureList,
  changed: (event: BusinessEvent) => void,
): Moves {
  const { recorded, pool, peers, health } = host;
  const { nodeName: node } = recorded;
  return createMoves({
    node,
    pool,
    owner: host.owner,
    ports: host.ports,
    link: host.link,
    site: host.site,
    incomplete: (ip, parts) =>
      host.telemetry.log.warn(`the VM of ${ip} has arrived without ${parts.join("; ")}`),
    leasing: host.services.leasing,
    mirror: parts.mirror,
    hasJustLeft: (mac) => departures.hasJustLeft(mac),
    followed: (mac) => departures.followed(mac, () => host.ports.portName(mac) !== undefined),
    ahead: () => host.clock.ahead(),
    tell(event) {
      host.telemetry.record(event);
      changed(event);
    },
    async ownInCloud(ips) {
      using hands = openCloudHands();
      try {
        const own = await ownInCloud(hands, { node, ...machineOf(recorded) }, ips);
        health.clear(MOVED);
        return own;
      } catch (thrown) {
        health.warn(
          MOVED,
          `the cloud does not report the owner of ${ips.join(" ")}: ${inWords(thrown)}`,
        );
        throw thrown;
      }
    },
    async unreachable({ store, keys }, to) {
      if (peers === undefined || to === node) return undefined;
      const [[entry], own] = await Promise.all([store.get([keys.peers(to)]), peers.addresses()]);
      const address = readPeer(entry?.value ?? "")?.address;
      const isOnLink =
        address !== undefined && own.some(({ network }) => containsIp(network, address));
      return isOnLink || (address !== undefined && host.config.bgp)
        ? undefined
        : `${to} is not on its link, so it cannot route the address there without the setting bgp`;
    },
    compared: () => parts.selfFence.restored(false),
    missing(missing) {
      health.warn(MISSING, () => {
        const [ip, ...more] =
          peers === undefined ? [] : missing.filter((one) => !isOfPool(pool, one));
        const ips = `${ip}${more.length > 0 ? ` and ${more.length} more` : ""}`;
        return ip && problemOf(MISSING, { ips, ip, node });
      });
    },
    late(ips) {
      const [ip] = ips;
      if (ip === undefined) health.clear(LATE);
      else health.warn(LATE, problemOf(LATE, { ips, ip, node }));
    },
  });
}
