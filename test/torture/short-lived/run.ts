// Short-lived VMs on real taps pass through one /24, by DHCP and by `vm attach`, with forks, broker kills and reboots.
// No address has two holders, and every VM has traffic at its first try while an address is available.

import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { type Mac, macFromBytes, parseMac } from "#core/address/address.ts";
import { RETURN_TIME } from "#core/limits.ts";
import type { ServingNode } from "#test/kit/serving-node.ts";
import { openLooseTap, openTap } from "#test/kit/tap.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type Random, randomFrom } from "#test/torture/random.ts";
import { Guest } from "./guest.ts";
import { reboot } from "./host.ts";

const SIZE = 253;
/** VMs that start at once. */
const BATCH = 32;
/** The VMs that do not return from each reboot. */
const LOST = 3;

interface Vm {
  readonly name: string;
  readonly isAttached: boolean;
  guest: Guest;
}

export class ShortLivedVms implements AsyncDisposable {
  readonly counts = { dhcp: 0, attached: 0, forks: 0, kills: 0, reboots: 0, fullPools: 0 };
  readonly #node: ServingNode;
  readonly #random: Random;
  readonly #running = new Set<Vm>();
  /** The addresses of VMs that a reboot ended, and until when no other VM may get them. */
  readonly #lost = new Map<string, number>();
  #serial = 0;

  constructor(node: ServingNode, seed: number) {
    this.#node = node;
    this.#random = randomFrom(seed);
  }

  get started(): number {
    return this.counts.dhcp + this.counts.attached;
  }

  /** Starts and deletes VMs until `total` have run. About `running` of them run at a time. */
  async churn(total: number, running = 40): Promise<void> {
    while (this.started < total) {
      await this.#deleteDownTo(running);
      await this.#startBatch(Math.min(BATCH, Math.ceil(total) - this.started));
    }
  }

  /** Running VMs take every address. Then each deleted VM makes room for exactly one more. */
  async fill(): Promise<void> {
    const capacity = SIZE - this.#lost.size;
    while (this.#running.size < capacity)
      await this.#startBatch(Math.min(BATCH, capacity - this.#running.size));
    await this.#deleteDownTo(capacity - 8);
    await this.#startBatch(8);
    await this.expectAvailable();
    this.counts.fullPools++;
  }

  /** The broker dies while VMs start, and others are deleted before it is back. */
  async kill(): Promise<void> {
    await this.#deleteDownTo(100);
    const earlier = [...this.#running].slice(0, 8);
    const killing = delay(this.#random.below(80)).then(async () => {
      await this.#node.broker.kill();
      await Promise.all(earlier.map((vm) => this.#delete(vm, false)));
      await this.#node.broker.start();
    });
    await Promise.all([killing, this.#startBatch(BATCH, killing)]);
    this.counts.kills++;
  }

  /** New VMs start before those that ran until the reboot. These get their addresses back, except a few that never return. */
  async reboot(): Promise<void> {
    await this.#deleteDownTo(BATCH);
    await this.expectAvailable();
    await this.#node.broker.stop();
    const ran = [...this.#running];
    await this[Symbol.asyncDispose]();
    const until = performance.now() + RETURN_TIME;
    for (const [ip, earlier] of this.#lost)
      if (earlier > performance.now()) this.#lost.set(ip, until);
    for (const { guest } of ran) this.#lost.set(guest.ip, until);
    await reboot(this.#node);
    await this.#startBatch(BATCH);
    await Promise.all(
      ran.slice(LOST).map(async (vm) => {
        const { mac, ip } = vm.guest;
        this.#lost.delete(ip);
        vm.guest = this.#newGuest(vm.name, vm.isAttached, mac);
        this.#running.add(vm);
        await this.#connect(vm);
        expect([vm.guest.mac, vm.guest.ip], `${vm.name} after the reboot`).toEqual([mac, ip]);
      }),
    );
    this.counts.reboots++;
  }

  /** Every address without a running VM is available, except those of lost VMs until their time is over. */
  async expectAvailable(): Promise<void> {
    const most = SIZE - this.#running.size;
    const awaited = () => [...this.#lost.values()].filter((until) => until > performance.now());
    const isRight = async () => {
      const { available = 0 } = (await this.#node.status()).pool;
      return available >= most - this.#lost.size && available <= most - awaited().length;
    };
    await waitFor(isRight, { what: `up to ${most} available addresses`, limit: 30_000 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running].map((vm) => this.#delete(vm, false)));
  }

  /** `outage` resolves when the broker is back. */
  async #startBatch(count: number, outage?: Promise<void>): Promise<void> {
    const parents = outage === undefined ? [...this.#running] : [];
    const starts = Array.from({ length: count }, async () => {
      const serial = ++this.#serial;
      const mac = macFromBytes(Uint8Array.of(0x52, 0x54, 0, serial >> 16, serial >> 8, serial));
      const name = `vm${serial}`;
      const isAttached = this.#random.chance(0.5);
      const vm = { name, isAttached, guest: this.#newGuest(name, isAttached, mac) };
      const isFork = parents.length > 0 && this.#random.chance(0.1);
      this.#running.add(vm);
      vm.guest.mayRetry = outage !== undefined;
      // A parent answers for one fork at a time.
      const [parent] = isFork ? parents.splice(this.#random.below(parents.length), 1) : [];
      await this.#connect(vm, parent?.guest, outage);
      vm.guest.mayRetry = false;
      this.counts[isAttached ? "attached" : "dhcp"]++;
    });
    for (const one of await Promise.allSettled(starts))
      if (one.status === "rejected") throw one.reason;
  }

  #newGuest(name: string, isAttached: boolean, mac: Mac): Guest {
    return new Guest((isAttached ? openLooseTap : openTap)(this.#node, name), mac);
  }

  async #connect(vm: Vm, parent?: Guest, outage?: Promise<void>): Promise<void> {
    const { guest } = vm;
    const attached = vm.isAttached ? await this.#attach(vm, outage) : undefined;
    if (parent !== undefined) {
      // A fork wakes with its parent's MAC and address.
      const { mac } = guest;
      Object.assign(guest, { mac: parent.mac, ip: parent.ip }).askForGateway();
      Object.assign(guest, { mac, ip: "" });
      await parent.reachGateway();
      this.counts.forks++;
    }
    // Half of the attached VMs take their address from the kernel's command line.
    const ip = attached !== undefined && this.#random.chance(0.5) ? attached : await guest.lease();
    expect(ip, `the address of ${vm.name}`).toBe(attached ?? ip);
    const other = this.#running.values().find((one) => one.guest.ip === ip);
    expect(other?.name, `the other holder of ${ip}`).toBeUndefined();
    expect(this.#lost.get(ip) ?? 0, `${ip} is awaited`).toBeLessThan(performance.now());
    this.#lost.delete(ip);
    guest.ip = ip;
    await guest.reachGateway();
  }

  async #attach({ name, guest }: Vm, outage?: Promise<void>): Promise<string> {
    const put = () =>
      this.#node.broker.ask("PUT", `/v1/vms/${name}/ports/${name}`, { mac: guest.mac });
    const { status, body } = await put().catch((thrown: unknown) => {
      if (outage === undefined) throw thrown;
      return outage.then(put);
    });
    expect(status, JSON.stringify(body)).toBe(200);
    const { mac, ip } = body as { mac: string; ip: string };
    expect(parseMac(mac)).toBe(guest.mac);
    return ip;
  }

  async #deleteDownTo(count: number): Promise<void> {
    const all = [...this.#running];
    const chosen = Array.from({ length: Math.max(0, all.length - count) }, () =>
      all.splice(this.#random.below(all.length), 1),
    );
    await Promise.all(chosen.flat().map((vm) => this.#delete(vm, this.#random.chance(0.3))));
  }

  /** Most managers only delete the tap. */
  async #delete(vm: Vm, tells: boolean): Promise<void> {
    const { name, isAttached, guest } = vm;
    this.#running.delete(vm);
    await guest.delete();
    if (!tells) return;
    const { status, body } = await (isAttached
      ? this.#node.broker.ask("DELETE", `/v1/vms/${name}/ports/${name}`)
      : this.#node.broker.ask("DELETE", `/v1/vms/${guest.mac}/leases`));
    expect(status, JSON.stringify(body)).toBe(200);
  }
}

/** The broker's warnings and errors, except those about the frames of forks and the NAKs after a kill. The guests check each NAK. */
export const warningsOf = (node: ServingNode): readonly string[] =>
  node.broker
    .logs()
    .split("\n")
    .filter(
      (line) => /"level":"(warn|error)"/.test(line) && !/"(port.dropped|dhcp.refused)"/.test(line),
    );
