// The ledger as people and the API see it: leases, pools and single addresses. `ahead` is how far the wall clock is ahead of the ledger's.

import { assignedNameOf } from "#core/ledger/lease-name.ts";
import { type Ip, type Mac, ip as toIp, ipFamily, ipToNumber } from "#core/address/address.ts";
import { countCooling, countQuarantined, isHandedOver } from "#core/ledger/handed-over.ts";
import { STATIC_POOL, isServed, leasePoolOf } from "#core/ledger/static-hosts.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Lease, type Owner, describeOwner, dhcp6End } from "#core/ledger/lease.ts";
import { availableIn, idleReservations } from "#core/decide/capacity.ts";
import { describeReservation } from "#core/ledger/reservations.ts";
import { describeLessee, isFloating, isOfGroup } from "#core/ledger/static-lease.ts";
import { type VmState, vmNameOf } from "#core/ledger/vm.ts";
import type { Offer } from "#core/ledger/offers.ts";
import { NODE_POOL, isOfPool, poolSize } from "#core/space/pool.ts";
import { containsIp, formatPrefix, prefixLast } from "#core/address/prefix.ts";
import { type Twins, twinBits, twinOf } from "#core/address/twin.ts";
import type { Pool } from "#core/address/range.ts";
import type { Millis } from "#core/time.ts";
import type { AddressAnswer, LeaseAnswer, PoolStatus } from "#api/contract.ts";

/** The name of the bridge port behind which a MAC is. */
export type PortOf = (mac: Mac) => string | undefined;

export type StateOf = (lease: Lease) => VmState | undefined;

const HANDED_OVER = "it has moved to another node, or was removed from the pool";

/** What people call the holder. The host name comes last, because the guest chooses it. */
export function nameOf(lease: Lease): string | undefined {
  return assignedNameOf(lease) ?? lease.guest?.hostname;
}

function reservedFor(ledger: Ledger, ip: Ip): string | undefined {
  const reservation = ledger.reservations.at(ip);
  return reservation && describeReservation(reservation);
}

function leaseView(
  ledger: Ledger,
  lease: Lease,
  ahead: Millis,
  portOf?: PortOf,
  stateOf?: StateOf,
): LeaseAnswer {
  const { owner, attachment, guest } = lease;
  return {
    ip: lease.ip,
    pool: lease.pool,
    state: lease.state,
    owner: (isFloating(lease) ? reservedFor(ledger, lease.ip) : undefined) ?? describeLessee(lease),
    ...(owner === undefined ? {} : { ownerParts: isOfGroup(lease) ? { kind: owner.kind } : owner }),
    sequence: lease.sequence,
    since: lease.since + ahead,
    ...(lease.until === undefined ? {} : { until: lease.until + ahead }),
    ...(lease.dhcp6 && { ipv6Until: dhcp6End(lease) + ahead }),
    provisional: lease.provisional === true,
    ...(lease.mac === undefined || isOfGroup(lease) ? {} : { mac: lease.mac }),
    ...(guest?.hostname === undefined ? {} : { hostname: guest.hostname }),
    vmID: vmNameOf(lease),
    cocoonID: lease.cocoon?.id,
    reservedFor: reservedFor(ledger, lease.ip),
    ...(lease.sticky === undefined ? {} : { sticky: lease.sticky }),
    name: nameOf(lease),
    port: lease.state === "leased" && lease.mac !== undefined ? portOf?.(lease.mac) : undefined,
    vmState: stateOf?.(lease),
    routed: lease.routed,
    ...(attachment === undefined
      ? {}
      : {
          attachment: {
            netns: attachment.netns,
            ...(attachment.podNamespace === undefined
              ? {}
              : { podNamespace: attachment.podNamespace }),
            ...(attachment.podName === undefined ? {} : { podName: attachment.podName }),
            ...(attachment.podUid === undefined ? {} : { podUid: attachment.podUid }),
          },
        }),
  };
}

/** Every address with an owner, offers included; each once. */
export function* leaseViews(
  ledger: Ledger,
  pool: Pool,
  ahead: Millis,
  portOf?: PortOf,
  stateOf?: StateOf,
): Iterable<LeaseAnswer> {
  for (const lease of ledger.leases())
    if (standingOffer(ledger, lease.ip) === undefined && !isHandedOver(ledger, pool, lease))
      yield leaseView(ledger, lease, ahead, portOf, stateOf);
  for (const { ip } of ledger.offers.all()) {
    const offer = standingOffer(ledger, ip);
    if (offer !== undefined) yield offerView(offer, pool, ahead, portOf);
  }
}

/** An address may be offered while it cools, when nothing else is free: then the offer tells who gets it. A holder comes first. */
function standingOffer(ledger: Ledger, ip: Ip): Offer | undefined {
  const state = ledger.lease(ip)?.state;
  return state === undefined || state === "cooling" ? ledger.offer(ip) : undefined;
}

/** Only the brokers of earlier releases answer without `available`. */
type PoolView = PoolStatus & { readonly available: number };

export function poolView(ledger: Ledger, pool: Pool): PoolView {
  const size = pool.sets.reduce((sum, set) => sum + poolSize(set), 0n);
  const leased = ledger.count(pool.name, "leased");
  const quarantined = countQuarantined(ledger, pool);
  let [offered, cooling] = [0, countCooling(ledger, pool)];
  for (const { ip } of ledger.offers.all()) {
    if (standingOffer(ledger, ip) === undefined) continue;
    offered++;
    if (ledger.lease(ip)?.pool === pool.name && isOfPool(pool, ip)) cooling--;
  }
  const reserved = idleReservations(ledger, pool);
  let held = 0;
  for (const ip of ledger.holders.addresses()) {
    const record = ledger.lease(ip) ?? ledger.offer(ip) ?? ledger.reservations.at(ip);
    if (record === undefined && isOfPool(pool, ip)) held++;
  }
  const [first, ...blocks] = blocksOf(pool);
  return {
    name: pool.name,
    subnet: first?.subnet ?? "",
    ...(first?.gateway === undefined ? {} : { gateway: first.gateway }),
    ...(blocks.length === 0 ? {} : { blocks }),
    size: Number(size),
    free: Math.max(0, Number(size) - leased - offered - cooling - quarantined - reserved - held),
    available: Number(availableIn(ledger, pool)),
    ...(reserved === 0 ? {} : { reserved }),
    leased,
    offered,
    cooling,
    quarantined,
  };
}

/** The subnets of the pool's ranges, each once. */
function blocksOf({ sets }: Pool): readonly { subnet: string; gateway: string }[] {
  const blocks = new Map<string, { subnet: string; gateway: string }>();
  for (const { subnet: prefix, gateway = "" } of sets.flat()) {
    const subnet = formatPrefix(prefix);
    blocks.set(subnet, { subnet, gateway });
  }
  return [...blocks.values()];
}

/** What the ledger knows of one address; route, neighbour and history are added by the caller. */
export function addressView(
  ledger: Ledger,
  pool: Pool,
  ip: Ip,
  ahead: Millis,
  portOf?: PortOf,
  stateOf?: StateOf,
): Pick<AddressAnswer, "ip" | "pool" | "excluded" | "lease" | "reservedFor" | "usedOn"> {
  const lease = ledger.lease(ip);
  if (lease !== undefined && isHandedOver(ledger, pool, lease))
    return { ip, excluded: HANDED_OVER };
  const offer = standingOffer(ledger, ip);
  const excluded =
    lease === undefined && !isServed(ledger, pool, ip) ? exclusion(ledger, pool, ip) : undefined;
  const shown =
    offer === undefined
      ? lease && leaseView(ledger, lease, ahead, portOf, stateOf)
      : offerView(offer, pool, ahead, portOf);
  const usedOn = ledger.holders.of(ip).flatMap(({ ports }) => ports);
  return {
    ip,
    ...(excluded === undefined ? { pool: lease?.pool ?? leasePoolOf(pool, ip) } : { excluded }),
    reservedFor: reservedFor(ledger, ip),
    ...(usedOn.length === 0 || lease?.state === "leased" ? {} : { usedOn }),
    ...(shown === undefined ? {} : { lease: shown }),
  };
}

/** Adds the twin of the answer's address, also to its lease. */
export function withTwin<Answer extends Pick<AddressAnswer, "ip" | "lease">>(
  twins: Twins | undefined,
  answer: Answer,
): Answer {
  const ip = toIp(answer.ip);
  if (twins === undefined || ipFamily(ip) !== 4 || twins.lacking?.has(ip) === true) return answer;
  // A network with its own ranges gets no twins.
  if (isOfOwnRanges(answer) || isOfOwnRanges(answer.lease)) return answer;
  // Behind a long prefix, the twin of a foreign address would be that of one of ours.
  if (!twins.ranges.some((range) => containsIp(range, ip)) && twinBits(twins.prefix) < 32)
    return answer;
  const ipv6 = twinOf(twins.prefix, ip);
  return { ...answer, ipv6, ...(answer.lease && { lease: { ...answer.lease, ipv6 } }) };
}

const isOfOwnRanges = (view: object | undefined): boolean =>
  view !== undefined && "pool" in view && view.pool !== NODE_POOL && view.pool !== STATIC_POOL;

function exclusion(ledger: Ledger, pool: Pool, ip: Ip): string {
  for (const { gateway, subnet } of pool.sets.flat()) {
    if (ip === gateway) return "gateway";
    const value = ipToNumber(ip);
    if (value === subnet.base) return "network address";
    if (subnet.family === 4 && value === prefixLast(subnet)) return "broadcast address";
  }
  const verdict = ledger.verdictOn(ip);
  return verdict.code === "draining" ? verdict.why : "outside every pool";
}

function offerView(offer: Offer, pool: Pool, ahead: Millis, portOf?: PortOf): LeaseAnswer {
  const owner: Owner = { kind: "guest", mac: offer.mac };
  return {
    ip: offer.ip,
    pool: pool.name,
    state: "offered",
    owner: describeOwner(owner),
    ownerParts: owner,
    sequence: 0,
    since: offer.since + ahead,
    until: offer.until + ahead,
    provisional: false,
    mac: offer.mac,
    port: portOf?.(offer.mac),
    routed: false,
  };
}
