// A VM that resumes from saved memory sends no DHCP request. It gets its last address back if that has no other holder.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { DecisionTime } from "#core/time.ts";
import { Draft } from "./decision-draft.ts";
import { leaseFor } from "./dhcp-lease.ts";
import { type Decision, unchanged } from "./effects.ts";
import { containerOf, isOfLastTenth, obstacleTo } from "./guest-address.ts";
import type { Sender } from "./sender.ts";

export interface ResumeRequest extends Sender {
  readonly mac: Mac;
  readonly ip: Ip;
  /** Lease time in seconds. */
  readonly seconds: number;
}

/** The addresses that a MAC without a lease held last, and that it may have again. */
export function resumableBy(ledger: Ledger, pool: Pool, mac: Mac): readonly Ip[] {
  if (ledger.heldByGuest(mac).length > 0 || containerOf(ledger, pool, mac, 4) !== undefined)
    return [];
  return [...ledger.cooledByGuest(mac), ledger.affinity(mac)]
    .flatMap((last) => last?.ip ?? [])
    .filter((ip) => obstacleTo(ledger, pool, mac, ip) === undefined);
}

/** Returns whether the sender got the address. */
export function decideResume(
  ledger: Ledger,
  pool: Pool,
  request: ResumeRequest,
  { now }: DecisionTime,
): Decision<boolean> {
  const { mac, ip, additional } = request;
  if (!resumableBy(ledger, pool, mac).includes(ip)) return unchanged(false);
  if (additional === true && isOfLastTenth(ledger, pool, ip)) return unchanged(false);
  const draft = new Draft(ledger);
  const vmID = ledger.vms.ofMac(mac)?.name;
  const lease = leaseFor(draft, pool, { ...request, vmID }, undefined, now);
  const { owner } = lease;
  draft.put(lease);
  if (lease.routed) draft.route(ip, mac);
  draft.events.push({ event: "lease.bound", ip, owner, pool: pool.name, renewed: false });
  return draft.decision(true);
}
