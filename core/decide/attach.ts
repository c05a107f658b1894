// CNI ADD as a decision: replay what the interface holds, or choose one address of each range set, all or none.

import type { Ip, Mac } from "#core/address/address.ts";
import {
  duplicate,
  excluded,
  exhausted,
  heldOnPort,
  inUse,
  noneFreeForProbe,
  notAllRequested,
  staleCall,
  withheld,
} from "./attach-refusals.ts";
import { hasAvailable, hasSpare } from "./capacity.ts";
import { type Choice, chooseAddress, cursorName } from "./choose-address.ts";
import { coolingEnded } from "./cooling-ended.ts";
import { type Decision, unchanged } from "./effects.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import {
  type Attachment,
  type CocoonVm,
  type ContainerLease,
  type ContainerOwner,
  type Lease,
  ownerKey,
} from "#core/ledger/lease.ts";
import { isProbeContainer } from "#core/ledger/probe.ts";
import { STATIC_POOL, leasePoolOf, staticRange } from "#core/ledger/static-hosts.ts";
import { isAllocatable } from "#core/space/pool.ts";
import { type Pool, type RangeSet, rangeFor } from "#core/address/range.ts";
import { alreadyReserved, recordUse, reservationFor } from "./reserve.ts";
import { Draft } from "./decision-draft.ts";
import { type DecisionTime, type Millis, isOlder } from "#core/time.ts";

export interface AttachRequest {
  readonly owner: ContainerOwner;
  readonly attachment: Attachment;
  readonly pool: Pool;
  /** Addresses that the caller insists on; every one must be used. */
  readonly requested: readonly Ip[];
  /** Refuse to answer twice for one interface, as host-local does. */
  readonly strict: boolean;
  readonly sticky?: string;
  readonly mac?: Mac;
  readonly cocoon?: CocoonVm;
}
export type AttachOutcome =
  /** In range-set order. */
  | { readonly kind: "attached"; readonly leases: readonly Lease[] }
  | { readonly kind: "refused"; readonly error: BrokerError };

export function decideAttach(
  ledger: Ledger,
  request: AttachRequest,
  moment: DecisionTime,
): Decision<AttachOutcome> {
  if (isReleased(ledger, request, moment)) {
    const { containerId } = request.owner;
    return unchanged({ kind: "refused", error: staleCall(request.owner) }, [
      { event: "attachment.refused", reason: "stale-call", containerId },
    ]);
  }
  const held = ledger.heldByContainer(request.owner);
  if (held.length > 0) {
    if (
      request.strict &&
      held.some(({ attachment }) => attachment.stamp.bootId === moment.bootId)
    ) {
      return unchanged({ kind: "refused", error: duplicate(request.owner, held) });
    }
    if (fits(held, request)) return replay(ledger, held, request, moment);
  }
  return allocate(ledger, request, held, moment);
}

/** Whether a DEL that began later was answered: one of this key, or one whose conf did not tell its network. */
export function isReleased(
  ledger: Ledger,
  { owner, attachment }: Pick<AttachRequest, "owner" | "attachment">,
  { now, bootId }: DecisionTime,
): boolean {
  return [ownerKey(owner), ownerKey({ ...owner, network: "" })].some((key) => {
    const tombstone = ledger.tombstone(key);
    return (
      tombstone !== undefined &&
      tombstone.until > now &&
      isOlder(attachment.stamp, tombstone.stamp, bootId)
    );
  });
}

/** Whether what is held answers the request: one address of each set, the requested ones among them. */
export function fits(held: readonly Lease[], request: AttachRequest): boolean {
  const { sets } = request.pool;
  if (held.length !== sets.length) return false;
  const inPlace = held.every(
    (lease, set) =>
      lease.set === set &&
      (lease.pool === STATIC_POOL
        ? staticRange(request.pool, lease.ip) !== undefined
        : lease.pool === request.pool.name && isAllocatable(sets[set] ?? [], lease.ip)),
  );
  return inPlace && request.requested.every((ip) => held.some((lease) => lease.ip === ip));
}

/**
 * The same answer again; the newer call's evidence replaces the older one's. The confirmation stays within a boot: one from
 * before says nothing of whether the runtime that came after it gets this answer.
 */
function replay(
  ledger: Ledger,
  held: readonly ContainerLease[],
  request: AttachRequest,
  moment: DecisionTime,
): Decision<AttachOutcome> {
  const draft = new Draft(ledger);
  const leases = held.map((lease): ContainerLease => {
    const { mac: earlierMac, ...kept } = lease;
    const { attachment } = lease;
    const late = isOlder(request.attachment.stamp, attachment.stamp, moment.bootId);
    const isOfThisBoot = attachment.stamp.bootId === request.attachment.stamp.bootId;
    // A new call may be for a new interface: a MAC that was learned by DHCP would pin the wrong neighbour.
    const mac = request.mac ?? (late ? earlierMac : undefined);
    return {
      ...kept,
      attachment: late ? attachment : request.attachment,
      ...(isOfThisBoot || late ? {} : { provisional: true }),
      ...(mac === undefined ? {} : { mac }),
    };
  });
  for (const lease of leases) {
    draft.put(lease);
    if (lease.routed) draft.route(lease.ip, lease.mac);
    draft.events.push({
      event: "lease.bound",
      ip: lease.ip,
      owner: request.owner,
      pool: lease.pool,
      renewed: true,
    });
  }
  return draft.decision({ kind: "attached", leases });
}

function allocate(
  ledger: Ledger,
  request: AttachRequest,
  held: readonly Lease[],
  moment: DecisionTime,
): Decision<AttachOutcome> {
  const draft = new Draft(ledger);
  for (const lease of held) draft.release(lease, moment.now, "replaced");
  const wanted = [...request.requested];
  const leases: Lease[] = [];
  const { sticky: _sticky, ...temporary } = request;
  const recorded = overlapsOldPod(ledger, request) ? temporary : request;
  for (const [set, ranges] of request.pool.sets.entries()) {
    const index = wanted.findIndex((ip) => rangeFor(ranges, ip) !== undefined);
    const asked = index < 0 ? undefined : wanted.splice(index, 1)[0];
    const choice =
      asked === undefined
        ? chooseFor(ledger, request, set, held)
        : takeRequested(ledger, request, ranges, asked);
    if (choice instanceof BrokerError) {
      const { podNamespace = "default", podName } = request.attachment;
      const name = podName === undefined ? request.cocoon?.name : `${podNamespace}/${podName}`;
      // While an address is available, the caller ends a gone VM's lease and asks again.
      const events =
        choice.code === "pool-exhausted" && !hasAvailable(ledger, request.pool)
          ? [{ event: "pool.exhausted", pool: request.pool.name, ...(name && { name }) } as const]
          : [];
      return unchanged({ kind: "refused", error: choice }, events);
    }
    const lease = bound(draft, recorded, set, choice.ip, moment.now);
    leases.push(lease);
    draft.put(lease);
    draft.changes.push(...recordUse(reservationFor(ledger, request), lease.ip, request.owner), {
      op: "put",
      record: { kind: "cursor", cursor: { name: cursorName(request.pool, set), ip: choice.ip } },
    });
    if (lease.routed) draft.route(lease.ip, lease.mac);
    if (choice.shortened)
      draft.events.push({ event: "cooling.shortened", ip: choice.ip, pool: request.pool.name });
    if (asked !== undefined) draft.events.push(...coolingEnded(ledger, request, asked, moment.now));
    draft.events.push({
      event: "lease.bound",
      ip: lease.ip,
      owner: request.owner,
      pool: lease.pool,
      renewed: false,
    });
  }
  if (wanted.length > 0) return unchanged({ kind: "refused", error: notAllRequested(wanted) });
  return draft.decision({ kind: "attached", leases });
}

/**
 * After `kubectl delete pod --force`, the new pod starts while the old one still holds the sticky address. The new pod's address
 * is then not kept, so the pod returns to its own at its next start.
 */
function overlapsOldPod(ledger: Ledger, request: AttachRequest): boolean {
  const { sticky, attachment, owner, requested } = request;
  if (sticky === undefined || attachment.podName === undefined || requested.length > 0)
    return false;
  return (
    ledger.stickyFor(sticky).length === 0 &&
    ledger
      .stickyHolders(sticky)
      .some(
        (old) =>
          old.attachment.podName === attachment.podName &&
          old.owner.network === owner.network &&
          old.owner.containerId !== owner.containerId,
      )
  );
}

function chooseFor(
  ledger: Ledger,
  request: AttachRequest,
  set: number,
  held: readonly Lease[],
): Choice | BrokerError {
  const reserved = reservationFor(ledger, request);
  if (reserved !== undefined) {
    const outside = reserved.outsidePool && set === 0 && staticRange(request.pool, reserved.ip);
    const ranges = outside ? [outside] : (request.pool.sets[set] ?? []);
    const choice = takeRequested(ledger, request, ranges, reserved.ip);
    if (!(choice instanceof BrokerError)) return choice;
  }
  // The last one released comes first, so that a name with several addresses does not alternate between them.
  const kept = request.sticky === undefined ? [] : ledger.stickyFor(request.sticky).toReversed();
  const choice = chooseAddress(ledger, request.pool, set, [...held, ...kept]);
  const isProbe = isProbeContainer(request.owner);
  if (isProbe && choice?.shortened !== false && !hasSpare(ledger, request.pool))
    return noneFreeForProbe();
  return choice ?? exhausted(ledger, request.pool, request.pool.sets[set] ?? []);
}

/**
 * A requested address is given when nobody holds it, also while it cools: a pod with an address of its own comes back under a
 * new ID within a second.
 */
function takeRequested(
  ledger: Ledger,
  request: AttachRequest,
  ranges: RangeSet,
  ip: Ip,
): Choice | BrokerError {
  if (!isAllocatable(ranges, ip)) return excluded(ranges, ip);
  const lease = ledger.lease(ip);
  const mine = ledger.heldByContainer(request.owner).some((own) => own.ip === ip);
  if (!mine && ledger.isWithheld(ip)) return withheld(ip);
  const reservation = ledger.reservations.at(ip);
  if (!mine && reservation !== undefined && reservation !== reservationFor(ledger, request))
    return alreadyReserved(reservation);
  const rival = mine ? undefined : ledger.holders.rivalOf(ip, request.mac);
  if (rival !== undefined && lease?.state !== "leased") return heldOnPort(ip, rival.ports);
  if (
    (lease === undefined || lease.state === "cooling" || mine) &&
    ledger.offer(ip) === undefined
  ) {
    return { ip, shortened: false };
  }
  return inUse(ranges, ip, lease);
}

function bound(
  draft: Draft,
  request: AttachRequest,
  set: number,
  ip: Ip,
  now: Millis,
): ContainerLease {
  const { owner, attachment, pool, sticky, mac, cocoon } = request;
  return {
    ip,
    pool: leasePoolOf(pool, ip),
    state: "leased",
    owner,
    sequence: draft.nextSequence(),
    since: now,
    provisional: true,
    set,
    attachment,
    routed: pool.routed,
    ...(sticky === undefined ? {} : { sticky }),
    ...(cocoon === undefined ? {} : { cocoon }),
    ...(mac === undefined ? {} : { mac }),
  };
}
