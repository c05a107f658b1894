// An address that goes to another node, with what its holder has of it: taken from the ledger here, and put into the other one there.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import {
  type Attachment,
  type ContainerLease,
  type ContainerOwner,
  type GuestLease,
  type Lease,
  dhcp6End,
  isOfContainer,
} from "#core/ledger/lease.ts";
import { deleteLease, putReservation, reservationKey } from "#core/ledger/record.ts";
import { STATIC_POOL } from "#core/ledger/static-hosts.ts";
import { isStatic } from "#core/ledger/static-lease.ts";
import { isCocoonVm, userOf } from "#core/ledger/vm.ts";
import { QUARANTINE_TIME } from "#core/limits.ts";
import { policyPart } from "#core/policy/policy.ts";
import { NODE_POOL } from "#core/space/pool.ts";
import { DAY, type DecisionTime, type Millis, type Stamp } from "#core/time.ts";
import { Draft } from "./decision-draft.ts";
import { type Decision, unchanged } from "./effects.ts";

/** The interface of a Cocoon VM that is attached by CNI. */
type Attached = Omit<ContainerOwner, "kind"> & Pick<Attachment, "netns">;

/** Who comes with an address: a VM that has it, or a name for which it is kept. */
export interface Holder {
  readonly mac?: Mac | undefined;
  readonly attached?: Attached | undefined;
  readonly sticky?: string | undefined;
  readonly vmID?: string | undefined;
  /** The VM's own. */
  readonly policy?: string | undefined;
  /** The VM has the address's IPv6 twin by DHCPv6. */
  readonly hasTwin?: boolean | undefined;
  readonly until: Millis;
}

/** No call of this node is older, so a DEL here always ends the lease. */
const ELSEWHERE: Stamp = { bootId: "of another node", boottime: "0" };

/** A moved twin lasts as long as its lease, which is never shorter than the lifetime that DHCPv6 gave. */
const twinFor = (duration: Millis): Pick<Lease, "dhcp6"> => ({
  dhcp6: { duration, isAlone: false },
});

/**
 * Ends what the holder has here: nobody gets the address on this node until it is out of the pool. The record keeps who it was and for
 * how long, so that a node that is killed now can still say it. A pod's address stays: the pod does not move.
 * The kernel must first drop what `blocked` sends from the address.
 */
export function decideHandOver(
  ledger: Ledger,
  ip: Ip,
  { now }: DecisionTime,
  blocked?: Mac,
): Decision<"ended" | "pod" | "unblocked"> {
  const lease = ledger.lease(ip);
  if (lease !== undefined && isOfContainer(lease) && !isCocoonVm(lease)) return unchanged("pod");
  if (lease?.state === "quarantined") return unchanged("ended");
  const draft = new Draft(ledger);
  const { mac, sticky } = lease ?? {};
  const until = lease && isStatic(lease) ? now + DAY : (lease?.until ?? now + QUARANTINE_TIME);
  // A container that is over has no right to its last address.
  const isOver = lease?.state === "cooling" && lease.owner?.kind === "container";
  const owner = isOver ? undefined : lease?.owner;
  draft.put({
    ip,
    pool: lease === undefined || lease.pool === STATIC_POOL ? NODE_POOL : lease.pool,
    sequence: lease?.sequence ?? draft.nextSequence(),
    state: "quarantined",
    since: now,
    until,
    routed: false,
    ...(owner === undefined ? {} : { owner }),
    ...(mac === undefined ? {} : { mac }),
    ...(sticky === undefined ? {} : { sticky }),
    ...policyPart(lease?.policy),
    ...(dhcp6End(lease) > now && twinFor(until - now)),
  });
  // The pool may have grown over a static host's address. Its reservation must not serve it once it has left.
  const reservation = ledger.reservations.at(ip);
  if (reservation?.outsidePool) {
    const { outsidePool: _outsidePool, ...ordinary } = reservation;
    draft.changes.push(putReservation(ordinary));
  }
  if (lease?.routed === true) draft.routes.push({ op: "delete", ip });
  const decision = draft.decision("ended" as const);
  if (blocked === undefined) return decision;
  return { ...decision, block: { pairs: [{ mac: blocked, ip }], otherwise: "unblocked" } };
}

/** Whom {@link decideHandOver} has noted; undefined where nobody had a right to the address. */
export function holderOf(lease: Lease | undefined): Holder | undefined {
  if (lease?.until === undefined) return undefined;
  const { owner, sticky, until } = lease;
  const kept = { until, ...(sticky && { sticky }), ...policyPart(lease.policy) };
  if (owner?.kind === "guest")
    return { ...kept, mac: owner.mac, ...(lease.dhcp6 && { hasTwin: true }) };
  if (owner?.kind !== "container") return sticky === undefined ? undefined : kept;
  const { network, containerId, ifname } = owner;
  const netns = `/var/run/netns/cocoon-${containerId}`;
  return { ...kept, attached: { network, containerId, ifname, netns } };
}

/**
 * Gives the address to who came with it, for the time that was left. Whoever has it here by now keeps it. Where nobody comes with it, it
 * is free: what was noted when it once left here is over.
 */
export function decideTakeOver(
  ledger: Ledger,
  pool: Pool,
  { ip, mac, attached, sticky, vmID, hasTwin, policy, until }: Holder & { readonly ip: Ip },
  { now, bootId }: DecisionTime,
): Decision<void> {
  const before = ledger.lease(ip)?.state;
  if (before === "leased") return unchanged(undefined);
  const draft = new Draft(ledger);
  if (until <= now && attached === undefined) {
    if (before === "quarantined") draft.changes.push(deleteLease(ip));
    return draft.decision(undefined);
  }
  const name = sticky === undefined ? {} : { sticky };
  const common = { ip, pool: pool.name, sequence: draft.nextSequence(), since: now, ...name };
  const held = { ...common, ...policyPart(policy), state: "leased", routed: pool.routed } as const;
  let lease: ContainerLease | GuestLease;
  if (attached !== undefined) {
    const { netns, ...key } = attached;
    const owner: ContainerOwner = { kind: "container", ...key };
    // The VM was started here meanwhile. Its interface has one address.
    if (ledger.heldByContainer(owner).length > 0)
      return decideTakeOver(ledger, pool, { ip, until: 0 }, { now, bootId });
    lease = { ...held, owner, attachment: { netns, stamp: ELSEWHERE }, set: 0 };
  } else if (mac === undefined) {
    draft.put({ ...common, until, state: "cooling", routed: false });
    return draft.decision(undefined);
  } else {
    const guest = vmID === undefined ? {} : { guest: { vmID } };
    const twin = hasTwin === true && twinFor(until - now);
    lease = { ...held, ...guest, ...twin, owner: { kind: "guest", mac }, mac, until };
  }
  draft.put(lease);
  if (pool.routed) draft.route(ip, lease.mac);
  const { owner } = lease;
  draft.events.push({ event: "lease.bound", ip, owner, pool: pool.name, renewed: false });
  return draft.decision(undefined);
}

/** Makes the cluster's reservation this node's. A reservation of that name or address that the node has already stays. */
export function decideTakeReservation(ledger: Ledger, ip: Ip, name: string): Decision<void> {
  const { reservations } = ledger;
  const holder = { kind: "vm", name } as const;
  if ((reservations.of(holder) ?? reservations.at(ip)) !== undefined) return unchanged(undefined);
  const lease = ledger.lease(ip);
  const user = lease?.state === "leased" && { lastUser: userOf(lease.owner) };
  return {
    ...unchanged(undefined),
    changes: [putReservation({ ip, holder, cluster: true, ...user })],
  };
}

/** Ends this node's copy of the cluster's reservations whose addresses have left. */
export const decideDropReservations = (ledger: Ledger, ips: readonly Ip[]): Decision<void> => ({
  ...unchanged(undefined),
  changes: ips.flatMap((ip) => {
    const { holder, cluster } = ledger.reservations.at(ip) ?? {};
    return holder && cluster ? [{ op: "delete", key: reservationKey(holder) } as const] : [];
  }),
});
