// Which MAC may count on which address, derived from the broker's answers and the host's events, never from the ledger.

import assert from "node:assert/strict";
import type { Ip, Mac } from "#core/address/address.ts";

export interface Request {
  readonly mac: Mac;
  /** The first MAC of the VM. */
  readonly first: Mac;
  /** Set if Cocoon knows the VM. */
  readonly name: string | undefined;
  readonly port: number;
}

interface Claim extends Request {
  readonly ip: Ip;
  port: number;
  /** When the port vanished or got another VM. */
  departedAt?: number | undefined;
  /** When the VM, which was not gone at a reboot, should have returned. */
  dueAt?: number | undefined;
  isOverdue?: boolean;
}

export class VmModel {
  readonly claims = new Map<Mac, Claim>();
  /** By MAC or VM name. */
  readonly reserved = new Map<string, Ip>();
  readonly counts = { served: 0, reused: 0, unserved: 0, reserved: 0, overdue: 0, acrossBoot: 0 };
  readonly #size: number;

  constructor(size: number) {
    this.#size = size;
  }

  /** Addresses without a claim or a reservation. */
  free(): number {
    return (
      this.#size -
      new Set([...this.reserved.values(), ...this.claims.values().map(({ ip }) => ip)]).size
    );
  }

  #reusable(): Claim[] {
    const reserved = new Set(this.reserved.values());
    return [...this.claims.values()].filter(
      ({ departedAt, isOverdue, name, ip }) =>
        (departedAt !== undefined || isOverdue === true) && name === undefined && !reserved.has(ip),
    );
  }

  /** The port vanished, or now has the VM with that first MAC. */
  vacate(port: number, now: number, first?: Mac): void {
    for (const claim of this.claims.values())
      if (claim.port === port && claim.first !== first) claim.departedAt ??= now;
  }

  /** Makes the second MAC the VM's first, if both have an unreserved address. */
  swapMacs(first: Mac, second: Mac): boolean {
    const claims = [first, second].flatMap((mac) => this.claims.get(mac) ?? []);
    if (claims.length < 2 || this.reserved.has(first)) return false;
    for (const claim of claims) this.claims.set(claim.mac, { ...claim, first: second });
    return true;
  }

  reboot(now: number): void {
    for (const claim of this.claims.values())
      Object.assign(claim, {
        port: 0,
        dueAt: claim.departedAt === undefined ? now + 300_000 : undefined,
      });
  }

  /** The broker has looked for absent VMs. */
  look(now: number): void {
    for (const claim of this.claims.values()) claim.isOverdue ||= now >= (claim.dueAt ?? Infinity);
  }

  available(): number {
    return this.free() + this.#reusable().length;
  }

  /** Checks that the address's holder, if it has one, was the first in order. */
  take(ip: Ip, taker: string): void {
    const other = this.claims.values().find((claim) => claim.ip === ip && claim.mac !== taker);
    if (other === undefined) return;
    const reusable = this.#reusable();
    assert(
      this.free() === 0 && reusable.includes(other),
      `${taker} got ${ip}, which ${other.mac} holds`,
    );
    const longest = Math.min(...reusable.map(({ departedAt = Infinity }) => departedAt));
    assert.equal(
      other.departedAt ?? Infinity,
      longest,
      `${ip} was not the lease whose port was gone longest`,
    );
    this.claims.delete(other.mac);
    this.counts.reused++;
    if (other.port === 0) this.counts[other.isOverdue === true ? "overdue" : "acrossBoot"]++;
  }

  /** Checks what a well-behaved VM on a working port got. */
  judge(request: Request, ip: Ip | undefined): void {
    const { mac, first, name } = request;
    const reserved = this.reserved.get(name ?? mac);
    const own = this.claims.get(mac)?.ip ?? reserved;
    const reusable = this.#reusable();
    const free = this.free();
    if (own !== undefined) assert.equal(ip, own, `${mac} got ${ip} in place of its own ${own}`);
    else {
      const isAvailable = this.available() > (mac === first ? 0 : Math.ceil(this.#size / 10));
      assert.equal(
        ip !== undefined,
        isAvailable,
        `${mac} got ${ip} with ${free} free and ${reusable.length} reusable addresses`,
      );
    }
    this.counts[ip === undefined ? "unserved" : "served"]++;
    if (ip === undefined) return;
    if (ip === reserved) this.counts.reserved++;
    else assert(![...this.reserved.values()].includes(ip), `${mac} got ${ip}, which is reserved`);
    this.take(ip, mac);
    this.claims.set(mac, { ...request, ip });
  }
}
