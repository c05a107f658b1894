// Extends the lease of a VM that does not renew it, if its port is attached or it still answers ARP for the address there.

import type { Ip } from "#core/address/address.ts";
import { decideExtend } from "#core/decide/vm-leases.ts";
import { type GuestLease, isOfGuest } from "#core/ledger/lease.ts";
import { isProbe } from "#core/ledger/probe.ts";
import { SWEEP_LIMIT } from "#core/limits.ts";
import { type Millis, SECOND } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { ArpAnswer, PortKernel } from "#broker/node/port-kernel.ts";
import type { Leasing } from "./writer.ts";

/** Asking starts this long before a lease ends, so that leases.json never shows a running VM as expired. */
const LEAD_TIME = 12 * SECOND;
/** Between two questions for one address. */
const RETRY = 4 * SECOND;

export interface LeaseExtenderOptions {
  readonly leasing: Leasing;
  readonly bridge: Bridge;
  readonly kernel: Pick<PortKernel, "scan">;
  readonly gatewayOf: (ip: Ip) => Ip;
  /** The length of an extension. */
  readonly seconds: () => number;
}

/** Call the result before each sweep. It returns at once unless a running VM's lease is about to end. */
export function createLeaseExtender(
  options: LeaseExtenderOptions,
): (signal: AbortSignal) => Promise<void> {
  const { leasing, bridge, kernel, gatewayOf, seconds } = options;
  const askedAt = new Map<Ip, Millis>();
  async function extend(leases: readonly GuestLease[]): Promise<void> {
    if (leases.length > 0)
      await leasing.submit("SWEEP", (ledger, at) => decideExtend(ledger, leases, seconds(), at));
  }
  return async (signal) => {
    const { now } = leasing.moment();
    // Its guest's renewals write nothing. With half a lease time left, the VM can still return after its port is deleted.
    const attached = [...bridge.table.tiedMacs()].flatMap((mac) => leasing.ledger.heldByGuest(mac));
    await extend(attached.filter(({ until }) => until - now < (seconds() * SECOND) / 2));
    for (const [ip, at] of askedAt) if (now - at >= RETRY) askedAt.delete(ip);
    const ending = new Map<Ip, GuestLease>();
    for (const record of leasing.ledger.due(now + LEAD_TIME, 4 * SWEEP_LIMIT)) {
      if (record.kind !== "lease" || !isOfGuest(record.lease)) continue;
      const { lease } = record;
      if (!askedAt.has(lease.ip) && !isProbe(lease) && bridge.isPresent(lease.mac))
        ending.set(lease.ip, lease);
    }
    if (ending.size === 0 || bridge.links.bridge === undefined) return;
    for (const ip of ending.keys()) askedAt.set(ip, now);
    const inUse = new Set<GuestLease>();
    function answered({ port, mac, ip }: ArpAnswer): void {
      const lease = ending.get(ip);
      const isOwn = lease?.mac === mac || bridge.groups.siblingIps(mac).includes(ip);
      if (lease !== undefined && isOwn && bridge.table.presentOn(mac) === port) inUse.add(lease);
    }
    const questions = [...ending.keys()].map((ip) => ({ wanted: ip, sender: gatewayOf(ip) }));
    await kernel.scan(bridge.links.bridge, questions, answered, signal);
    await extend([...inUse]);
  };
}
