// What a decision asks for, gathered in order. An address that is released cools before it is free; its host route goes at once.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Decision, RouteChange } from "./effects.ts";
import type { BusinessEvent, Finding, ReleaseReason } from "#core/events.ts";
import { type Lease, dhcp6End } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { isProbe } from "#core/ledger/probe.ts";
import { COOLING_TIME, PROBE_LIFE, STICKY_TIME } from "#core/limits.ts";
import { type Change, deleteLease, putLease } from "#core/ledger/record.ts";
import type { Millis } from "#core/time.ts";

/** Reasons that show that the holder has stopped using the address. A runtime's GC, for example, does not. */
const HOLDER_LEFT: readonly ReleaseReason[] = ["del", "dhcp-release", "expired", "gone"];

export class Draft {
  readonly changes: Change[] = [];
  readonly routes: RouteChange[] = [];
  readonly events: BusinessEvent[] = [];
  #sequence: number;

  constructor({ sequence }: Ledger) {
    this.#sequence = sequence;
  }

  /** For a new allocation: larger than any before on this node. The ledger counts on from it when the change is applied. */
  nextSequence(): number {
    return ++this.#sequence;
  }

  put(lease: Lease): void {
    this.changes.push(putLease(lease));
  }

  route(ip: Ip, mac: Mac | undefined): void {
    this.routes.push(mac === undefined ? { op: "add", ip } : { op: "add", ip, mac });
  }

  /** Takes the address from its holder and lets it cool; who held it last stays known. A probe's is free at once. */
  release(lease: Lease, now: Millis, reason: ReleaseReason): void {
    if (isProbe(lease) && HOLDER_LEFT.includes(reason) && now - lease.since < PROBE_LIFE) {
      this.changes.push(deleteLease(lease.ip));
      this.#unbind(lease, reason);
      this.events.push({ event: "lease.freed", ip: lease.ip });
      return;
    }
    const time = lease.sticky === undefined ? COOLING_TIME : STICKY_TIME;
    // A VM that takes another IPv4 address may still have the old one's twin. A full pool or a reservation would cut a cooling short.
    const twinEnd = reason === "moved" ? dhcp6End(lease) : 0;
    const state = twinEnd > now ? "quarantined" : "cooling";
    this.#cool(lease, lease, now, Math.max(now + time, twinEnd), state);
    this.#unbind(lease, reason);
  }

  /** {@link release} of an address that was given away while it was `cooling`: it cools anew, and stays kept for whom it was. */
  giveBack(lease: Lease, cooling: Lease, now: Millis, reason: ReleaseReason): void {
    this.#cool(lease, cooling, now, Math.max(cooling.until ?? 0, now + COOLING_TIME));
    this.#unbind(lease, reason);
  }

  #cool(
    { ip, pool, sequence }: Lease,
    last: Lease,
    now: Millis,
    until: Millis,
    state: "cooling" | "quarantined" = "cooling",
  ): void {
    const { owner, sticky, mac } = last;
    this.put({
      ip,
      pool,
      sequence,
      state,
      since: now,
      routed: false,
      until,
      ...(owner === undefined ? {} : { owner }),
      ...(sticky === undefined ? {} : { sticky }),
      ...(mac === undefined ? {} : { mac }),
    });
  }

  #unbind(lease: Lease, reason: ReleaseReason): void {
    const { ip, owner } = lease;
    if (lease.routed) this.routes.push({ op: "delete", ip });
    this.events.push({
      event: "lease.released",
      ip,
      reason,
      ...(owner === undefined ? {} : { owner }),
    });
  }

  /** Tells what showed that the lease has no holder any more. */
  orphaned({ ip, owner, sequence }: Lease, finding: Finding): void {
    const by = owner === undefined ? {} : { owner };
    this.events.push({ event: "lease.orphaned", ip, sequence, finding, ...by });
  }

  decision<Outcome>(outcome: Outcome): Decision<Outcome> {
    return { changes: this.changes, routes: this.routes, events: this.events, outcome };
  }
}
