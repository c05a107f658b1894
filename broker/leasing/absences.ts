// Task: records in the ledger which VMs are gone, and which have not returned after a reboot.

import type { Ip, Mac } from "#core/address/address.ts";
import { decideAbsences, decideSilent, dueAt, isAbsent, isOutdated } from "#core/decide/absence.ts";
import { asError } from "#core/errors.ts";
import { type GuestLease, isOfGuest } from "#core/ledger/lease.ts";
import { SWEEP_LIMIT } from "#core/limits.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import type { BridgePort } from "#broker/bridge/links.ts";
import type { PortGuards } from "#broker/guards/port-guards.ts";
import { createKeeper } from "#broker/keeper.ts";
import type { ArpAnswer, PortKernel } from "#broker/node/port-kernel.ts";
import type { Task } from "#broker/task.ts";
import type { Leasing } from "./writer.ts";

/** Departures within this time share a commit. A VM whose departure a crash loses is awaited after the next reboot. */
const SETTLE = SECOND / 4;
/** Timers stand still while the host is suspended, but the ledger's clock does not. */
const LONGEST_WAIT = MINUTE;

export interface AbsencesOptions {
  readonly leasing: Leasing;
  readonly ports: Pick<PortGuards, "bridge" | "watch" | "claim" | "place" | "sync">;
  readonly kernel: Pick<PortKernel, "scan">;
  readonly gatewayOf: (ip: Ip) => Ip;
  /** A client behind a DHCP relay has no port, outlives the host's reboot and cannot be blocked. */
  readonly allowsRelay: () => boolean;
  readonly trouble: (error: Error) => void;
}

export interface Absences extends Task {
  /** Records what is due. Returns when to do so again. */
  look(signal: AbortSignal): Promise<Millis | undefined>;
}

export function createAbsences(options: AbsencesOptions): Absences {
  const { leasing, ports, kernel, gatewayOf, allowsRelay, trouble } = options;
  const { ledger } = leasing;
  const outdated = new Set<Mac>();
  /** Removed VMs whose port seems to be gone. Without the source check, only ARP can confirm that. */
  const unconfirmed = new Set<Mac>();

  function note(lease: GuestLease): void {
    const { mac } = lease;
    if (isOutdated(ledger, lease)) outdated.add(mac);
    else if (lease.endsWithPort && isAbsent(ledger, lease)) unconfirmed.add(mac);
    else return;
    keeper.touch();
  }

  async function record(): Promise<void> {
    while (outdated.size > 0) {
      const macs = outdated.values().take(SWEEP_LIMIT).toArray();
      for (const mac of macs) outdated.delete(mac);
      // Only SWEEP may change routes, and it rewrites leases.json.
      const mayEnd = macs.some((mac) => ledger.heldByGuest(mac).some((one) => one.endsWithPort));
      try {
        await leasing.submit(mayEnd ? "SWEEP" : "LABEL", (state, moment) =>
          decideAbsences(state, macs, moment),
        );
      } catch (thrown) {
        for (const mac of macs) outdated.add(mac);
        throw thrown;
      }
    }
  }

  /** A VM that resumed from saved memory may have sent nothing since. Its answer puts it on its port. */
  async function askFor(leases: readonly GuestLease[], signal: AbortSignal): Promise<void> {
    const { links } = ports.bridge;
    const silent = new Map(leases.map((lease) => [lease.ip, lease]));
    function answered({ port, mac, ip }: ArpAnswer): void {
      if (silent.get(ip)?.mac !== mac || ports.claim(port, mac).kind === "refused") return;
      ports.place(port, mac);
      silent.delete(ip);
    }
    const questions = leases.map(({ ip }) => ({ wanted: ip, sender: gatewayOf(ip) }));
    if (links.bridge !== undefined) await kernel.scan(links.bridge, questions, answered, signal);
    ports.sync();
    signal.throwIfAborted();
    await leasing.submit("SWEEP", (state, moment) => decideSilent(state, silent.values(), moment));
  }

  /** A machine behind a NIC outlives the host's reboot too, and no block reaches its own segment. */
  function hasOutsideClients(): boolean {
    const { links } = ports.bridge;
    const isNic = (link: BridgePort): boolean =>
      link.kind !== "tun" && link.kind !== "veth" && links.isOnBridge(link);
    return allowsRelay() || Iterator.from(links.all()).some(isNic);
  }

  async function look(signal: AbortSignal): Promise<Millis | undefined> {
    await record();
    const { now } = leasing.moment();
    const isAwaiting = ledger.countAbsent("awaited") > 0 && !hasOutsideClients();
    const awaited = isAwaiting ? [...ledger.absent("awaited")] : [];
    const removed = [...unconfirmed];
    const doubtful = new Set([
      ...awaited.filter((lease) => dueAt(lease) <= now),
      ...removed.flatMap((mac) => ledger.heldByGuest(mac).filter((one) => one.endsWithPort)),
    ]);
    if (doubtful.size > 0) await askFor([...doubtful], signal);
    for (const mac of removed) unconfirmed.delete(mac);
    const [next] = isAwaiting ? ledger.absent("awaited") : [];
    return next && Math.min(LONGEST_WAIT, Math.max(SETTLE, dueAt(next) - leasing.moment().now));
  }

  const keeper = createKeeper({ name: "absent VMs", settle: SETTLE, look, trouble });
  for (const lease of ledger.leases()) if (isOfGuest(lease)) note(lease);
  ports.watch((mac) => {
    for (const lease of ledger.heldByGuest(mac)) note(lease);
  });
  return {
    name: keeper.name,
    look,
    async run(signal) {
      await keeper.run(signal);
      // The host may be shutting down.
      await record().catch((thrown: unknown) => trouble(asError(thrown)));
    },
  };
}
