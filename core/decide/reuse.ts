// Ends a DHCP lease before its time, when another holder needs the address and the old holder can be blocked.

import { type Ip, type Mac } from "#core/address/address.ts";
import type { Pool, RangeSet } from "#core/address/range.ts";
import { type GuestLease, isOfGuest } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { vmNameOf } from "#core/ledger/vm.ts";
import type { DecisionTime } from "#core/time.ts";
import { hasSpare, isReusable, reusableIn } from "./capacity.ts";
import { chooseAddress } from "./choose-address.ts";
import { Draft } from "./decision-draft.ts";
import { type Decision, unchanged } from "./effects.ts";
import { type Applicant, reservationFor } from "./reserve.ts";

/** Which VMs run now. */
export interface Presence {
  /** Whether the MAC is on a port with carrier. */
  isPresent(mac: Mac): boolean;
}

/** A gone VM's lease of these ranges: the one of `ip`, or else the first in order. */
interface PoolReuse {
  readonly ranges: RangeSet;
  readonly ip?: Ip;
}

/** Says which lease may end. The lease itself is chosen at the commit, because its VM may return until then. */
export type Reuse = PoolReuse | { readonly applicant: Applicant };

/** The range sets without a free or cooling address. */
export const fullSets = (ledger: Ledger, pool: Pool): readonly RangeSet[] =>
  pool.sets.filter((_, set) => chooseAddress(ledger, pool, set, []) === undefined);

/** Undefined while the pool has a free or cooling address, and if no lease may end. */
export function reuseInPool(ledger: Ledger, pool: Pool): Reuse | undefined {
  const full = fullSets(ledger, pool);
  const ranges = full.length === 1 ? full[0] : undefined;
  // A probe is about to free its address. The last leases of a pool do not end for that.
  if (ranges === undefined || (ledger.countProbes() > 0 && !hasSpare(ledger, pool)))
    return undefined;
  return goneHolder(ledger, { ranges }) && { ranges };
}

/** For a request that names its address. Undefined unless that address is leased and available. */
export const reuseAddress = (ledger: Ledger, pool: Pool, ip: Ip): Reuse | undefined =>
  pool.sets.map((ranges) => ({ ranges, ip })).find((reuse) => goneHolder(ledger, reuse));

/** A VM that wakes without a release still holds its reserved address under its earlier MAC. */
export const reuseReserved = (
  ledger: Ledger,
  applicant: Applicant,
  vms: Presence,
): Reuse | undefined => predecessorOf(ledger, applicant, vms) && { applicant };

/** The outcome says whether a lease has ended. */
export function decideReuse(
  ledger: Ledger,
  reuse: Reuse,
  vms: Presence,
  { now }: DecisionTime,
): Decision<boolean> {
  const chosen =
    "ranges" in reuse ? goneHolder(ledger, reuse) : predecessorOf(ledger, reuse.applicant, vms);
  if (chosen === undefined) return unchanged(false);
  const draft = new Draft(ledger);
  const ended = "ranges" in reuse ? [chosen] : ledger.heldByGuest(chosen.mac);
  for (const lease of ended) draft.release(lease, now, "reused");
  const pairs = ended.map(({ mac, ip }) => ({ mac, ip }));
  return { ...draft.decision(true), block: { pairs, otherwise: false } };
}

function predecessorOf(
  ledger: Ledger,
  applicant: Applicant,
  vms: Presence,
): GuestLease | undefined {
  const reservation = reservationFor(ledger, applicant);
  const lease = reservation && ledger.lease(reservation.ip);
  if (lease === undefined || !isOfGuest(lease) || lease.mac === applicant.mac) return undefined;
  const isSameVm =
    lease.mac === reservation?.lastUser || vmNameOf(lease) === reservation?.holder.name;
  return isSameVm && !vms.isPresent(lease.mac) ? lease : undefined;
}

function goneHolder(ledger: Ledger, { ranges, ip }: PoolReuse): GuestLease | undefined {
  if (ip === undefined) return reusableIn(ledger, ranges).next().value;
  const lease = ledger.lease(ip);
  return lease !== undefined && isReusable(ledger, ranges, lease) ? lease : undefined;
}
