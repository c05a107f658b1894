// One node with named VMs: static, by DHCP or with two interfaces. They share floating addresses, over restarts of broker and host.

import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { sweep } from "#broker/leasing/sweeper.ts";
import { type Ip, type Mac, macFromBytes } from "#core/address/address.ts";
import { decideForget } from "#core/decide/detach.ts";
import type { Decision, Verb } from "#core/decide/effects.ts";
import { decideUnreserve } from "#core/decide/reserve.ts";
import { decideFloat } from "#core/decide/static-address.ts";
import {
  decideReleaseVm,
  decideRemoveVm,
  decideReserveNamed,
  decideSetVm,
} from "#core/decide/vm-record.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { floatingMac } from "#core/ledger/static-lease.ts";
import { DAY, type DecisionTime, MINUTE } from "#core/time.ts";
import { START, pool } from "#test/core/lease-fixtures.ts";
import { bootKernel } from "#test/kit/fake-bridge.ts";
import { MemoryDisk } from "#test/kit/memory-disk.ts";
import { randomFrom } from "#test/torture/random.ts";
import { type Host, startVmBroker } from "./broker.ts";
import { dhcp } from "./vm.ts";

const SLOTS = 4;
const ACTIONS = [
  ...(["toggle", "toggle", "toggle", "toggle", "float", "float", "unfloat", "remove"] as const),
  ...(["steal", "steal", "fillPool", "passDays", "restart", "reboot"] as const),
];

type Nic = { readonly mac: Mac; readonly isStatic: boolean; port: number; ip?: Ip | undefined };
type Vm = { readonly name: string; readonly nics: readonly Nic[] };

/** Takes the arguments of `runVmEpisode`. The expectations come from the broker's answers, never from the ledger. */
export async function runRecordEpisode(
  seed: number,
  steps: number,
  tick: (time: number) => void,
  trace: string[],
) {
  const random = randomFrom(seed);
  const host: Host = {
    pool: pool("10.9.0.0/28"),
    cocoon: new Map(),
    kernel: bootKernel(),
    disk: new MemoryDisk({ random: () => random.real() }),
    bootId: "first",
    now: START,
    starts: seed >>> 0,
    record: () => undefined,
  };
  const vms = new Map<number, Vm>();
  const floating = new Map<Ip, readonly string[]>();
  const counts = { static: 0, floating: 0, twoNics: 0 };
  let serial = 0;
  let broker = await startVmBroker(host);
  const newMac = () => macFromBytes(Uint8Array.of(2, 9, 0, 0, ++serial >> 8, serial));
  const isRunning = ({ nics }: Vm) => nics.some(({ port }) => port !== 0);
  const running = () => [...vms.values()].filter(isRunning);
  const held = () => [...vms.values()].flatMap(({ nics }) => nics.flatMap(({ ip }) => ip ?? []));
  const submit = <T>(verb: Verb, decide: (ledger: Ledger, at: DecisionTime) => Decision<T>) =>
    broker.leasing.submit(verb, decide);
  const nameOf = (port: number) => host.kernel.links.get(port)?.name;

  async function settle() {
    for (let round = 0; round < 3; round++) {
      await nextTurn();
      tick(100);
    }
    await broker.recordAbsences();
  }

  function given(ip: Ip): Ip {
    assert(![...held(), ...floating.keys()].includes(ip), `${ip} has two holders`);
    return ip;
  }

  async function create(slot: number): Promise<Vm> {
    const nics = Array.from({ length: 1 + random.below(2) }, (): Nic => ({
      mac: newMac(),
      isStatic: random.chance(0.4),
      port: 0,
    }));
    const vm = { name: `vm-${serial}`, nics };
    const { name } = vm;
    vms.set(slot, vm);
    await submit("RESERVE", (ledger) =>
      decideSetVm(ledger, { name, macs: nics.map(({ mac }) => mac) }),
    );
    for (const nic of nics.filter(({ isStatic }) => isStatic)) {
      const request = { name, mac: nic.mac, ip: undefined };
      const outcome = await submit("RESERVE", (ledger) =>
        decideReserveNamed(ledger, host.pool, request),
      );
      if (outcome instanceof Error) throw outcome;
      nic.ip = given(outcome.ip);
    }
    return vm;
  }

  function plug(): number {
    const port = host.kernel.addTap();
    host.kernel.setCarrier(port, true);
    return port;
  }

  async function start({ nics }: Vm) {
    for (const nic of nics) {
      nic.port = plug();
      await settle();
      if (nic.isStatic) {
        await broker.send(nic.port, nic.mac, nic.ip!);
        counts.static++;
        continue;
      }
      const ip = await dhcp(broker.dhcp, nic.port, nic.mac);
      nic.ip = undefined;
      assert(ip !== undefined, `${nic.mac} got no address`);
      nic.ip = given(ip);
    }
    if (nics.length > 1) counts.twoNics++;
  }

  /** As libvirt's hook does, except that the record stays. */
  async function stop({ name, nics }: Vm) {
    for (const nic of nics) {
      if (nic.port !== 0) host.kernel.remove(nic.port);
      nic.port = 0;
      if (!nic.isStatic) nic.ip = undefined;
    }
    await submit("FORGET", (ledger, moment) => decideReleaseVm(ledger, name, moment));
    await submit("RESERVE", (ledger) =>
      decideSetVm(ledger, { name, macs: nics.map(({ mac }) => mac) }),
    );
  }

  async function remove(vm: Vm, slot: number) {
    // A manager may remove the record of a static VM before it deletes the port.
    const isEarly = vm.nics.every(({ isStatic }) => isStatic) && random.chance(0.5);
    if (!isEarly) await stop(vm);
    await submit("FORGET", (ledger, moment) => decideRemoveVm(ledger, vm.name, moment));
    for (const { port, mac } of vm.nics.filter((nic) => nic.port !== 0)) {
      await settle();
      assert.equal(broker.leasing.ledger.heldByGuest(mac).length, 1, `${mac} runs without a lease`);
      host.kernel.remove(port);
    }
    await settle();
    for (const { mac } of vm.nics)
      assert.deepEqual(broker.leasing.ledger.heldByGuest(mac), [], `${mac} is deleted, but leased`);
    vms.delete(slot);
    for (const [ip, members] of floating) {
      floating.set(
        ip,
        members.filter((name) => name !== vm.name),
      );
      if (floating.get(ip)?.length === 0) floating.delete(ip);
    }
    await endFound();
  }

  async function float({ name }: Vm) {
    const members = [name, random.pick([...vms.values()]).name];
    // The pool keeps room for the interfaces of all VMs.
    const ip = floating.size < 3 ? undefined : random.pick([...floating.keys()]);
    const request = { members, ip, outsidePool: () => "outside the pool" };
    const outcome = await submit("REQUEST", (ledger, moment) =>
      decideFloat(ledger, host.pool, request, moment),
    );
    if (outcome instanceof Error) throw outcome;
    floating.set(floating.has(outcome.ip) ? outcome.ip : given(outcome.ip), [...new Set(members)]);
    counts.floating++;
  }

  async function unfloat() {
    const [ip] = floating.keys();
    if (ip === undefined) return;
    await submit("FORGET", (ledger, moment) => decideUnreserve(ledger, ip, moment));
    floating.delete(ip);
    await endFound();
  }

  /** As the reconciler does when no VM answers for a former floating address. */
  async function endFound() {
    for (const { ip, sequence, owner, state } of Array.from(broker.leasing.ledger.leases()))
      if (state === "leased" && owner.kind === "found")
        await submit("FORGET", (ledger, moment) =>
          decideForget(ledger, { ip, sequence, reason: "gone" }, moment),
        );
  }

  /** An unnamed VM sends from another's address, requests it and releases it. */
  async function steal() {
    const targets = [...held(), ...floating.keys()];
    if (targets.length === 0) return;
    const ip = random.pick(targets);
    const [port, mac] = [
      plug(),
      floating.has(ip) && random.chance(0.5) ? floatingMac(ip) : newMac(),
    ];
    await settle();
    await broker.send(port, mac, ip);
    const { kind } = await broker.dhcp.bind({ mac, ip, mode: "init-reboot", seconds: 60 }, port);
    assert.notEqual(kind, "bound", `${mac} took ${ip}`);
    await broker.dhcp.release({ mac, ip }, port);
    check();
    host.kernel.remove(port);
  }

  /** Unnamed VMs take every address that they can get, and give them back. */
  async function fillPool() {
    const taken = [];
    for (;;) {
      const [port, mac] = [plug(), newMac()];
      const ip = await dhcp(broker.dhcp, port, mac);
      taken.push({ port, mac, ip: ip && given(ip) });
      if (ip === undefined) break;
    }
    for (const { port, mac, ip } of taken) {
      if (ip !== undefined) await broker.dhcp.release({ mac, ip }, port);
      host.kernel.remove(port);
    }
  }

  async function passDays() {
    for (let round = 0; round < 4; round++) {
      for (const { isStatic, port, mac, ip } of running().flatMap(({ nics }) => nics))
        if (!isStatic) assert.equal(await dhcp(broker.dhcp, port, mac, ip), ip);
      host.now += DAY / 3;
      await sweep(broker.leasing, (mac) => broker.bridge.isPresent(mac));
    }
  }

  async function restart(reboot: boolean) {
    await broker.stop();
    host.disk = reboot ? host.disk.cutPower() : host.disk.killProcess();
    if (reboot) Object.assign(host, { kernel: bootKernel(), bootId: `boot-${++serial}` });
    broker = await startVmBroker(host);
    for (const vm of reboot ? running() : []) {
      for (const nic of vm.nics) nic.port = 0;
      await stop(vm);
    }
  }

  /** The kernel passes exactly these sources, and VRRP between exactly these ports. */
  function check() {
    const [addresses, partners] = [new Set<string>(), new Set<string>()];
    for (const vm of running()) {
      const shared = [...floating].filter(([, members]) => members.includes(vm.name));
      const others = running().filter(
        ({ name }) => name !== vm.name && shared.some(([, members]) => members.includes(name)),
      );
      for (const { port, mac } of vm.nics) {
        for (const ip of [...vm.nics.map((nic) => nic.ip), ...shared.map(([one]) => one)])
          addresses.add(`${nameOf(port)} . ${mac} . ${ip}`);
        for (const other of others.flatMap(({ nics }) => nics))
          partners.add(`${nameOf(port)} . ${nameOf(other.port)}`);
      }
    }
    assert.deepEqual(host.kernel.sets.get("cocoon-net addresses"), addresses, "the set addresses");
    assert.deepEqual(
      host.kernel.sets.get("cocoon-net-dhcp partners"),
      partners,
      "the set partners",
    );
    broker.checkTwins();
  }

  const actions = {
    toggle: (vm: Vm) => (isRunning(vm) ? stop(vm) : start(vm)),
    float,
    unfloat,
    remove,
    steal,
    fillPool,
    passDays,
    restart: () => restart(false),
    reboot: () => restart(true),
  };
  for (let step = 0; step < steps; step++) {
    const slot = random.below(SLOTS);
    const vm = vms.get(slot) ?? (await create(slot));
    const action = random.pick(ACTIONS);
    trace.push(`${action} ${JSON.stringify(vm)}`);
    host.now += MINUTE;
    await actions[action](vm, slot);
    await settle();
    check();
  }
  await broker.stop();
  return counts;
}
