// DHCP's questions to the ledger (RFC 2131 4.3): which address is offered, and whether one may be bound to a MAC.

import { type Family, type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import { hasAvailable, hasSpare } from "./capacity.ts";
import { chooseAddress, cursorName } from "./choose-address.ts";
import { type Decision, unchanged } from "./effects.ts";
import type { ReleaseReason } from "#core/events.ts";
import { countQuarantined } from "#core/ledger/handed-over.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import {
  type ContainerLease,
  type GuestDetails,
  type GuestLease,
  type GuestOwner,
  type Lease,
  dhcp6End,
} from "#core/ledger/lease.ts";
import type { Reservation } from "#core/ledger/reservations.ts";
import { STATIC_POOL, isServed, leasePoolOf } from "#core/ledger/static-hosts.ts";
import {
  COOLING_TIME,
  OFFER_HOLD,
  OFFER_HOLD_SCARCE,
  PROBE_GRACE,
  QUARANTINE_SHARE,
  QUARANTINE_TIME,
} from "#core/limits.ts";
import { placeOfFamily, poolSize } from "#core/space/pool.ts";
import type { Pool } from "#core/address/range.ts";
import {
  addressInUse,
  applicantOf,
  containerOf,
  isOfLastTenth,
  obstacleTo,
  preferred,
  reservedAddress,
} from "./guest-address.ts";
import { recordUse, rememberLabel } from "./reserve.ts";
import { isUsedByIpv4, leaseFor } from "./dhcp-lease.ts";
import { type Presence, type Reuse, reuseInPool, reuseReserved } from "./reuse.ts";
import type { BindMode, Sender } from "./sender.ts";
import { Draft } from "./decision-draft.ts";
import type { DecisionTime, Millis } from "#core/time.ts";

export type OfferOutcome =
  | { readonly kind: "offer"; readonly ip: Ip; readonly shortened: boolean }
  | { readonly kind: "exhausted" }
  /** The addresses that are left are kept for the first MAC of each port. */
  | { readonly kind: "limited" }
  /** A probe takes nothing but free addresses from the last tenth of the pool. It must not make the node grow. */
  | { readonly kind: "closed" };

export interface OfferRequest extends Sender {
  readonly mac: Mac;
  readonly requested?: Ip;
  readonly guest?: GuestDetails;
}

/** DISCOVER. After the outcome `reuse`, the caller ends that lease and asks again. Without `vms`, no lease ends. */
export function decideOffer(
  ledger: Ledger,
  pool: Pool,
  request: OfferRequest,
  node: { readonly isClosed: boolean; readonly vms: Presence | undefined },
  { now }: DecisionTime,
): Decision<OfferOutcome | { readonly kind: "reuse"; readonly reuse: Reuse }> {
  const { mac, requested } = request;
  if (node.isClosed && addressOfGuest(ledger, pool, mac) === undefined)
    return unchanged({ kind: "closed" });
  const vms = node.isClosed ? undefined : node.vms;
  const reserved = vms && reuseReserved(ledger, applicantOf(request), vms);
  if (reserved !== undefined) return unchanged({ kind: "reuse", reuse: reserved });
  const outcome = offerAddress(ledger, pool, mac, requested, now, request);
  if (outcome.kind === "offer" && outcome.shortened)
    return unchanged(outcome, [{ event: "cooling.shortened", ip: outcome.ip, pool: pool.name }]);
  if (outcome.kind !== "exhausted") return unchanged(outcome);
  const reuse = vms && reuseInPool(ledger, pool);
  if (reuse !== undefined) return unchanged({ kind: "reuse", reuse });
  const name = nameOfRequest(request);
  return unchanged(outcome, [{ event: "pool.exhausted", pool: pool.name, mac, ...name }]);
}

/**
 * Finds an address for a DISCOVER and holds it at once, in memory: an offer is not worth a commit. A reservation comes first,
 * then the order of RFC 2131 4.3.1.
 */
export function offerAddress(
  ledger: Ledger,
  pool: Pool,
  mac: Mac,
  requested: Ip | undefined,
  now: Millis,
  sender: Sender = {},
): OfferOutcome {
  const { cocoon, probe, ipv6 } = sender;
  ledger.offers.lapse(now);
  const reserved = reservedAddress(ledger, pool, mac, cocoon);
  const settled = addressOfGuest(ledger, pool, mac);
  const stays = ipv6 === true && settled !== undefined && isUsedByIpv4(ledger.lease(settled));
  if (settled !== undefined && (stays || (reserved ?? settled) === settled))
    return { kind: "offer", ip: settled, shortened: false };
  const outcome = chooseOffer(ledger, pool, { ...sender, mac, requested, reserved });
  if (outcome.kind !== "offer") return outcome;
  const until = now + (probe === true ? PROBE_GRACE : holdTime(ledger, pool));
  ledger.offerTo(
    { ip: outcome.ip, pool: pool.name, mac, since: now, until, ...(probe && { probe }) },
    cursorName(pool, placeOfFamily(pool, 4)),
  );
  return outcome;
}

interface Candidate extends Sender {
  readonly mac: Mac;
  readonly requested?: Ip | undefined;
  readonly reserved: Ip | undefined;
}

/** The offer for a MAC that needs a new address. It holds nothing. */
function chooseOffer(
  ledger: Ledger,
  pool: Pool,
  { mac, requested, reserved, additional, probe, ipv6 }: Candidate,
): OfferOutcome {
  const place = placeOfFamily(pool, 4);
  const used = ipv6 === true ? addressInUse(ledger, pool, mac) : undefined;
  const own = reserved ?? used ?? preferred(ledger, pool, mac, requested);
  const choice =
    own === undefined ? chooseAddress(ledger, pool, place, []) : { ip: own, shortened: false };
  if (probe === true && choice?.shortened !== false && !hasSpare(ledger, pool))
    return { kind: "closed" };
  if (choice === undefined) {
    const isLimited = additional === true && hasAvailable(ledger, pool) && !hasSpare(ledger, pool);
    return { kind: isLimited ? "limited" : "exhausted" };
  }
  if (additional === true && isOfLastTenth(ledger, pool, choice.ip)) return { kind: "limited" };
  return { kind: "offer", ...choice };
}

export interface BindRequest extends Sender {
  readonly mac: Mac;
  readonly ip: Ip;
  readonly mode: BindMode;
  /** Lease time in seconds. */
  readonly seconds: number;
  readonly guest?: GuestDetails;
}
export type BindOutcome =
  | { readonly kind: "bound"; readonly ip: Ip; readonly seconds: number }
  /** NAK. */
  | { readonly kind: "refused"; readonly reason: string };

/** REQUEST (RFC 2131 4.3.2). The broker is the bridge's only server: what is not in its records is granted when free. */
export function decideBind(
  ledger: Ledger,
  pool: Pool,
  request: BindRequest,
  moment: DecisionTime,
): Decision<BindOutcome> {
  const { mac, ip, seconds } = request;
  const refuse = (reason: string) =>
    unchanged<BindOutcome>({ kind: "refused", reason }, [
      { event: "dhcp.refused", mac, reason, ...nameOfRequest(request) },
    ]);
  const family = ipFamily(ip);
  const container = containerOf(ledger, pool, mac, family);
  if (container !== undefined)
    return container.ip === ip
      ? confirmContainer(ledger, container, request)
      : refuse(`this interface got ${container.ip} by CNI`);
  const held = ledger
    .heldByGuest(mac)
    .find(
      (lease) => [pool.name, STATIC_POOL].includes(lease.pool) && ipFamily(lease.ip) === family,
    );
  const standing = {
    held,
    found: ledger.foundWithMac(mac).find((lease) => lease.ip === ip),
    reserved: reservedAddress(ledger, pool, mac, request.cocoon),
  };
  const obstacle = obstacleToBind(ledger, pool, request, standing);
  if (obstacle !== undefined) return refuse(obstacle);
  // DHCPv6 clients renew every few minutes. Until half of the lifetime has passed, they get the rest of it without a commit.
  if (request.ipv6 === true && held?.ip === ip) {
    const left = Math.floor((dhcp6End(held) - moment.now) / 1_000);
    if (left > seconds / 2)
      return unchanged({ kind: "bound", ip, seconds: Math.min(left, seconds) });
  }
  return grantLease(ledger, pool, request, standing, moment.now);
}

/** What the ledger has for the MAC of a REQUEST. */
interface Standing {
  /** Its lease in the requested address's family. */
  readonly held: GuestLease | undefined;
  /** The requested address, if that was found in use by this MAC. */
  readonly found: Lease | undefined;
  readonly reserved: Ip | undefined;
}

/** An interface that got its address by CNI is told the same address. Its lease does not change. */
function confirmContainer(
  ledger: Ledger,
  { ip, owner, pool, routed }: ContainerLease,
  { mac, seconds }: BindRequest,
): Decision<BindOutcome> {
  const draft = new Draft(ledger);
  if (routed) draft.route(ip, mac);
  draft.events.push({ event: "lease.bound", ip, owner, pool, renewed: true });
  return draft.decision({ kind: "bound", ip, seconds });
}

/** Why the REQUEST gets a NAK. The first reason wins. */
function obstacleToBind(
  ledger: Ledger,
  pool: Pool,
  request: BindRequest,
  standing: Standing,
): string | undefined {
  const { mac, ip, mode, ipv6, additional } = request;
  const { held, found, reserved } = standing;
  const stays = ipv6 === true && isUsedByIpv4(held);
  const mayMove = !stays && (SELECTS.includes(mode) || found !== undefined);
  if (held !== undefined && held.ip !== ip && !mayMove)
    return "the VM's lease is for another address";
  const obstacle = reserved === ip ? undefined : obstacleTo(ledger, pool, mac, ip);
  if (obstacle !== undefined && !wouldOfferAgain(ledger, pool, request, standing)) return obstacle;
  // A running VM keeps its address. It moves to a new reservation when it next starts its network.
  const isRunning = held !== undefined && (stays || EXTENDS.includes(mode));
  if ((reserved ?? ip) !== ip && !isRunning) return `${reserved} is reserved for this VM`;
  return additional === true && isOfLastTenth(ledger, pool, ip)
    ? "the last tenth of the pool is kept for the first MAC of each port"
    : undefined;
}

/**
 * Whether a DISCOVER would now end the cooling of the selected address. The VM's offer has lapsed, or a restart has lost it.
 * A NAK would only make the VM ask for the same address again.
 */
function wouldOfferAgain(
  ledger: Ledger,
  pool: Pool,
  request: BindRequest,
  { held, reserved }: Standing,
): boolean {
  if (request.mode !== "selecting" || held !== undefined) return false;
  const offer = chooseOffer(ledger, pool, { ...request, reserved });
  return offer.kind === "offer" && offer.shortened && offer.ip === request.ip;
}

const SELECTS: readonly BindMode[] = ["selecting", "rapid-commit"];
const EXTENDS: readonly BindMode[] = ["renewing", "rebinding"];

/** Writes the lease, and ends the MAC's lease of another address. */
function grantLease(
  ledger: Ledger,
  pool: Pool,
  request: BindRequest,
  { held, found, reserved }: Standing,
  now: Millis,
): Decision<BindOutcome> {
  const { mac, ip, seconds } = request;
  const draft = new Draft(ledger);
  const renewed = held?.ip === ip;
  // A VM that was found with two addresses shows here which one is from DHCP. It still uses the other.
  if (held !== undefined && found !== undefined)
    draft.put({ ...found, ip: held.ip, sequence: draft.nextSequence() });
  else if (held !== undefined && !renewed) draft.release(held, now, "moved");
  const reservation = reserved === ip ? ledger.reservations.at(ip) : undefined;
  const vmID = ledger.vms.ofMac(mac)?.name ?? labelOf(request, held, reservation);
  const lease = leaseFor(draft, pool, { ...request, vmID }, held, now);
  draft.put(lease);
  if (reserved === ip) draft.changes.push(...recordUse(reservation, ip, lease.owner));
  if (!renewed) {
    const cursor = { name: cursorName(pool, placeOfFamily(pool, ipFamily(ip))), ip };
    draft.changes.push({ op: "put", record: { kind: "cursor", cursor } });
  }
  if (lease.routed) draft.route(ip, mac);
  draft.events.push({ event: "lease.bound", ip, owner: lease.owner, pool: pool.name, renewed });
  return draft.decision({ kind: "bound", ip, seconds });
}

/** A lease keeps its label. A VM that only its reservation identifies gets that name. */
function labelOf(
  { cocoon }: BindRequest,
  held: GuestLease | undefined,
  reservation: Reservation | undefined,
): string | undefined {
  if (held !== undefined) return held.guest?.vmID;
  return cocoon === undefined && reservation?.holder.kind === "vm"
    ? reservation.holder.name
    : undefined;
}

/** For events, so that an operator finds a refusal by name. No decision rests on it. */
export function nameOfRequest({ cocoon, guest }: Pick<BindRequest, "cocoon" | "guest">): {
  name?: string;
} {
  const name = cocoon?.name ?? guest?.hostname;
  return name === undefined ? {} : { name };
}

/** RELEASE: only the lease of that very MAC and address; a container's address is not the guest's to give back. */
export function decideGuestRelease(
  ledger: Ledger,
  mac: Mac,
  ip: Ip,
  moment: DecisionTime,
  reason: ReleaseReason,
): Decision<void> {
  const lease = ledger.heldByGuest(mac).find((held) => held.ip === ip);
  if (lease === undefined) return unchanged(undefined);
  const draft = new Draft(ledger);
  draft.release(lease, moment.now, reason);
  draft.changes.push(...rememberLabel(ledger, lease));
  return draft.decision(undefined);
}

/**
 * DECLINE: the address is in use by someone unknown, and is quarantined. With a quarter of the pool in quarantine it rests as
 * long as one that was given back: no other address leaves its quarantine for it.
 */
export function decideDecline(
  ledger: Ledger,
  pool: Pool,
  mac: Mac,
  ip: Ip,
  moment: DecisionTime,
): Decision<{ readonly quarantined: boolean }> {
  const lease = ledger.heldByGuest(mac).find((held) => held.ip === ip);
  const offer = ledger.offers.of(mac);
  // The offer alone gives no right to what somebody holds: a commit that failed may have brought the holder back.
  if (lease === undefined && (offer?.ip !== ip || obstacleTo(ledger, pool, mac, ip) !== undefined))
    return unchanged({ quarantined: false });
  const draft = new Draft(ledger);
  const owner: GuestOwner = { kind: "guest", mac };
  const { now } = moment;
  const quarantined = BigInt(countQuarantined(ledger, pool));
  // The VM may still have the address's twin, and a full pool would cut a cooling short.
  const hasRoom =
    quarantined < sizeFor(pool, ipFamily(ip)) / QUARANTINE_SHARE || dhcp6End(lease) > now;
  const rest = { ip, pool: leasePoolOf(pool, ip), mac, since: now, routed: false } as const;
  const sequence = draft.nextSequence();
  const until = Math.max(now + (hasRoom ? QUARANTINE_TIME : COOLING_TIME), dhcp6End(lease));
  if (hasRoom) {
    draft.put({ ...rest, sequence, state: "quarantined", owner, until });
    draft.events.push({ event: "lease.quarantined", ip, reason: "decline" });
  } else {
    // Without an owner: the guest that declined it would be the first to get it again.
    draft.put({ ...rest, sequence, state: "cooling", until });
    draft.events.push({ event: "lease.released", ip, reason: "decline", owner });
  }
  if (lease?.routed === true) draft.routes.push({ op: "delete", ip });
  return draft.decision({ quarantined: hasRoom });
}

/** The IPv4 address that the guest is told, whatever it asks for; undefined when it would get one that it does not hold yet. */
export function addressOfGuest(ledger: Ledger, pool: Pool, mac: Mac): Ip | undefined {
  const held = ledger
    .heldByGuest(mac)
    .find(({ ip }) => ipFamily(ip) === 4 && isServed(ledger, pool, ip));
  return (containerOf(ledger, pool, mac, 4) ?? held)?.ip;
}

/** Holds are short when the pool is more than four fifths taken, so that they cannot starve it. */
function holdTime(ledger: Ledger, pool: Pool): Millis {
  const gone = ledger.ports.canBlock() ? ledger.countAbsent("gone") : 0;
  const taken = ledger.count(pool.name, "leased") - gone + ledger.count(pool.name, "offered") + 1;
  return BigInt(taken) * 5n > sizeFor(pool, 4) * 4n ? OFFER_HOLD_SCARCE : OFFER_HOLD;
}

/** How many addresses of this family the pool can give. */
const sizeFor = (pool: Pool, family: Family): bigint =>
  poolSize(pool.sets[placeOfFamily(pool, family)] ?? []);
