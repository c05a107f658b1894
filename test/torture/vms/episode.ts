// One node on which VMs start, stop, resume, change ports and MACs and are deleted, over restarts of broker and host.

import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { sweep } from "#broker/leasing/sweeper.ts";
import { guardSets } from "#broker/node/guard-sets.ts";
import { type Mac, ip as address } from "#core/address/address.ts";
import { decideUnreserve } from "#core/decide/reserve.ts";
import { decideReleaseMac } from "#core/decide/vm-leases.ts";
import { DAY, MINUTE, SECOND } from "#core/time.ts";
import { START, container, pool, stamp } from "#test/core/lease-fixtures.ts";
import { MemoryDisk } from "#test/kit/memory-disk.ts";
import { randomFrom } from "#test/torture/random.ts";
import { type Host, startVmBroker, stateOf } from "./broker.ts";
import { bootKernel } from "#test/kit/fake-bridge.ts";
import { VmModel } from "./model.ts";
import { KINDS, type Vm, dhcp, newVm } from "./vm.ts";

const RARE = [
  "toggleReservation",
  "toggleReservation",
  "restart",
  "restart",
  "passDays",
  "passMinutes",
  "passMinutes",
  "reboot",
] as const;
const WHILE_STOPPED = ["start", "start", "start", "remove"] as const;
const WHILE_RUNNING = [
  "stop",
  "stop",
  "remove",
  "remove",
  "renew",
  "useSecondMac",
  "impersonate",
  "leaveBridge",
] as const;

/** `tick` advances the process's timers. Each step is added to `trace`. `transcript` takes all that the broker does. */
export async function runVmEpisode(
  seed: number,
  steps: number,
  tick: (time: number) => void,
  trace: string[],
  transcript?: (entry: unknown) => void,
) {
  const random = randomFrom(seed);
  const [subnet, size] = random.pick([
    ["10.9.0.0/29", 5],
    ["10.9.0.0/28", 13],
  ] as const);
  const disk = new MemoryDisk({ random: () => random.real() });
  const host: Host = {
    pool: pool(subnet),
    cocoon: new Map(),
    kernel: bootKernel(),
    disk,
    bootId: "first",
    now: START,
    starts: seed >>> 0,
    record: (entry) => transcript?.(entry),
  };
  const model = new VmModel(size);
  const vms = new Map<number, Vm>();
  let idleTaps: number[] = [];
  let serial = 0;
  let broker = await takeOver();
  const running = () => [...vms.values()].filter(({ port }) => port !== 0);
  const nextStamp = () => stamp(++serial, host.bootId);

  /** The broker receives the kernel's notifications and Cocoon's list. */
  async function settle() {
    for (let round = 0; round < 2; round++) {
      await nextTurn();
      tick(100);
    }
    await nextTurn();
    await broker.readCocoon();
    await broker.recordAbsences();
    model.look(host.now);
  }

  function create(slot: number, kind = random.pick(KINDS)): Vm {
    const vm = newVm(kind, ++serial, slot);
    if (vm.name !== undefined) host.cocoon.set(vm.id, vm.name);
    vms.set(slot, vm);
    return vm;
  }

  /** Running VMs have their addresses from another DHCP server, and do not renew them. */
  function takeOver() {
    for (let slot = random.below(4); slot > 0; slot--) {
      const vm = create(slot, "tap");
      const [port, ip] = [host.kernel.addTap(), address(`10.9.0.${slot + 1}`)];
      Object.assign(vm, { port, isSilent: true }).ips.set(vm.mac, ip);
      host.kernel.setCarrier(port, true);
      host.kernel.arpAnswers.push({ port, mac: vm.mac, ip });
      model.judge({ ...vm, first: vm.mac }, ip);
    }
    return startVmBroker(host, true);
  }

  async function ask(vm: Vm, mac: Mac) {
    if (mac === vm.mac) vm.isSilent = false;
    const ip = await dhcp(broker.dhcp, vm.port, mac, vm.ips.get(mac));
    model.judge({ ...vm, first: vm.mac, mac }, ip);
    if (ip === undefined) vm.ips.delete(mac);
    else vm.ips.set(mac, ip);
  }

  async function start(vm: Vm) {
    const { kernel } = host;
    // Either MAC of a resumed VM may send first.
    if (vm.kind === "tap" && random.chance(0.5) && model.swapMacs(vm.mac, vm.secondMac))
      [vm.mac, vm.secondMac] = [vm.secondMac, vm.mac];
    const { kind, id, mac } = vm;
    const netns = `/run/netns/cocoon-${id}`;
    if (kind === "tap") vm.port = kernel.addTap();
    else if (kind === "persistent tap")
      vm.port = idleTaps.splice(random.below(idleTaps.length), 1)[0] ?? kernel.addTap();
    else
      vm.port =
        kind === "cocoon bridge" ? kernel.addTap(`bt${id.slice(0, 8)}-0`) : kernel.addVeth(netns);
    kernel.setCarrier(vm.port, true);
    // The request may overtake the notification of its port.
    await (random.chance(0.5) ? settle() : broker.readCocoon());
    model.vacate(vm.port, host.now, mac);
    // Cocoon sets the recorded MAC after it has made the veth.
    if (kind === "cocoon dhcp" || kind === "cocoon cni") kernel.setPeerMac(vm.port, mac);
    // A Firecracker clone starts with the MAC of the VM that it was made from.
    if (kind === "cocoon bridge" || kind === "cocoon dhcp") await impersonate(vm, true);
    if (kind === "cocoon cni") {
      const owner = container(id);
      await broker.cni.detach({ ...owner, stamp: nextStamp() });
      const attachment = { netns, stamp: nextStamp() };
      const outcome = await broker.cni.attach({
        owner,
        attachment,
        pool: host.pool,
        requested: [...vm.ips.values()],
        strict: false,
      });
      model.judge(
        { ...vm, first: mac },
        outcome.kind === "attached" ? outcome.leases[0]?.ip : undefined,
      );
      if (outcome.kind === "refused") return stop(vm);
    }
    // A cold boot, or else a resume from a snapshot.
    if (random.chance(0.5)) vm.ips.clear();
    await ask(vm, mac);
    if (vm.ips.has(vm.secondMac)) await useSecondMac(vm);
  }

  async function useSecondMac(vm: Vm) {
    if (vm.name !== undefined) return;
    await ask(vm, vm.secondMac);
  }

  function stop(vm: Vm) {
    if (vm.kind === "persistent tap") {
      host.kernel.setCarrier(vm.port, false);
      idleTaps.push(vm.port);
    } else {
      host.kernel.remove(vm.port);
      model.vacate(vm.port, host.now);
    }
    vm.port = 0;
  }

  async function remove(vm: Vm, slot: number) {
    if (vm.port !== 0) stop(vm);
    vms.delete(slot);
    if (model.reserved.has(vm.mac) && random.chance(0.8)) await toggleReservation(vm);
    const isReleased = random.chance(0.3);
    if (isReleased)
      await broker.leasing.submit("FORGET", (ledger, moment) =>
        decideReleaseMac(ledger, vm.mac, moment, "vm-deleted"),
      );
    if (host.cocoon.delete(vm.id) || isReleased) model.claims.delete(vm.mac);
  }

  async function toggleReservation({ name, mac }: Vm) {
    const before = model.reserved.get(name ?? mac);
    if (before !== undefined) {
      model.reserved.delete(name ?? mac);
      return void (await broker.leasing.submit("RESERVE", (ledger, moment) =>
        decideUnreserve(ledger, before, moment),
      ));
    }
    const holder =
      name === undefined ? ({ kind: "mac", name: mac } as const) : ({ kind: "vm", name } as const);
    const outcome = await broker.reserve({ holder });
    if (outcome instanceof Error)
      return assert(model.available() === 0 && !model.claims.has(mac), outcome.message);
    model.take(outcome.ip, mac);
    model.reserved.set(holder.name, outcome.ip);
  }

  async function impersonate(vm: Vm, ofCocoon = false) {
    const victims = [...model.claims.values()].filter(
      ({ first, name }) => first !== vm.mac && (!ofCocoon || name !== undefined),
    );
    if (victims.length === 0) return;
    const { mac, ip } = random.pick(victims);
    await broker.dhcp.release({ mac, ip }, vm.port);
    assert.equal(
      await dhcp(broker.dhcp, vm.port, mac),
      undefined,
      `${vm.mac} was served as ${mac}`,
    );
  }

  async function pass(time: number) {
    host.now += time;
    await sweep(broker.leasing, (mac) => broker.bridge.isPresent(mac));
  }

  /** Running VMs renew. The leases of the others expire, unless Cocoon knows them. */
  async function passDays() {
    for (let round = 0; round < 4; round++) {
      for (const vm of running())
        for (const mac of vm.ips.keys()) if (!vm.isSilent || mac !== vm.mac) await ask(vm, mac);
      await pass(DAY / 3);
    }
    for (const { mac, name } of model.claims.values())
      if (name === undefined && !running().some(({ ips }) => ips.has(mac)))
        model.claims.delete(mac);
  }

  async function restart(reboot: boolean, survivor?: Vm) {
    await broker.stop();
    host.disk = reboot ? host.disk.cutPower() : host.disk.killProcess();
    if (reboot) {
      Object.assign(host, { kernel: bootKernel(), bootId: `boot-${++serial}` });
      for (const vm of vms.values()) vm.port = 0;
      idleTaps = [];
      model.reboot(host.now);
    } else for (const vm of running()) if (vm !== survivor && random.chance(0.2)) stop(vm);
    broker = await startVmBroker(host);
  }

  async function leaveBridge(vm: Vm) {
    host.kernel.setOnBridge(vm.port, false);
    await settle();
    if (random.chance(0.3)) await restart(false, vm);
    host.kernel.setOnBridge(vm.port, true);
  }

  /** More short-lived VMs than the pool has addresses have come and gone. */
  async function age(reboot: boolean) {
    trace.push(`age${reboot ? " and reboot" : ""}`);
    for (let count = 0; count < size + 3; count++) {
      const vm = newVm("tap", ++serial, 0);
      host.now += SECOND;
      await start(vm);
      stop(vm);
      await settle();
    }
    if (reboot) await restart(true);
  }

  const actions = {
    start,
    stop,
    remove,
    useSecondMac,
    impersonate: (vm: Vm) => impersonate(vm),
    leaveBridge,
    toggleReservation,
    passDays,
    passMinutes: () => pass(3 * MINUTE),
    renew: (vm: Vm) => ask(vm, vm.mac),
    restart: () => restart(false),
    reboot: () => restart(true),
  };
  if (random.chance(2 / 3)) await age(random.chance(0.5));
  for (let step = 0; step < steps; step++) {
    const slot = random.below(size + 1);
    const vm = vms.get(slot) ?? create(slot);
    const usual = vm.port === 0 ? WHILE_STOPPED : WHILE_RUNNING;
    const action = random.pick<keyof typeof actions>(random.chance(0.12) ? RARE : usual);
    trace.push(`${action} ${vm.mac} (${vm.kind}, port ${vm.port})`);
    host.now += SECOND;
    await actions[action](vm, slot);
    await settle();
    transcript?.(stateOf(host, broker));
    broker.checkTwins();
    for (const { port, ips } of running())
      for (const [mac, ip] of ips) {
        assert.equal(model.claims.get(mac)?.ip, ip, `${mac} runs with ${ip}, which it has lost`);
        assert(
          host.kernel.has(guardSets.addresses, port, mac, ip),
          `the source check drops ${mac} with its ${ip}`,
        );
      }
  }
  await broker.stop();
  return model.counts;
}
