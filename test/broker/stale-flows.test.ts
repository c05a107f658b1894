// When an address's conntrack entries go, and which allocations wait for that.

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type Mac, ip } from "#core/address/address.ts";
import { decideAttach } from "#core/decide/attach.ts";
import { decideBind, decideOffer } from "#core/decide/vm.ts";
import { decideReserve } from "#core/decide/reserve.ts";
import { decideReuse, reuseInPool } from "#core/decide/reuse.ts";
import { decideSweep } from "#core/decide/sweep.ts";
import { decideReleaseMac } from "#core/decide/vm-leases.ts";
import { decideDetach } from "#core/decide/detach.ts";
import type { Flow } from "#core/flow.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { StaleFlows } from "#broker/reconcile/stale-flows.ts";
import { START, addressesOf, container, mac, pool, stamp } from "#test/core/lease-fixtures.ts";
import { leasingOn } from "#test/kit/leasing-on.ts";

const A = "10.9.0.2";
const B = "10.9.0.3";
const REMOTE = "192.0.2.9";
const NODE = "192.0.2.2";
const ports = { protocol: 17, sourcePort: 1, destinationPort: 1 };
const flow = (from: string, to: string, replyFrom = to, replyTo = from): Flow => ({
  original: { ...ports, source: ip(from), destination: ip(to) },
  reply: { ...ports, source: ip(replyFrom), destination: ip(replyTo) },
});
/** Masqueraded, forwarded to the address, redirected away from it, and translated to it. */
const flowsOf = (address: string) => [
  flow(address, REMOTE, REMOTE, NODE),
  flow(REMOTE, NODE, address),
  flow(REMOTE, address, NODE),
  flow(NODE, REMOTE, REMOTE, address),
];

let stop = new AbortController();
beforeEach(
  () => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"], now: START }),
);
afterEach(() => {
  stop.abort();
  vi.useRealTimers();
});

function host(subnet = "10.9.0.0/29") {
  const ledger = new Ledger();
  const addresses = pool(subnet);
  const kernel = { flows: [] as Flow[], passes: 0, waits: 0, atCommit: 0, isBroken: false };
  const troubles: (string | undefined)[] = [];
  const placements = new Map<Mac, { departedAt?: number }>();
  let departures = 0;
  ledger.ports = {
    canBlock: () => true,
    isPresent: (of) => placements.has(of) && placements.get(of)?.departedAt === undefined,
    placement: (of) => placements.get(of),
    departed: () => placements.keys().filter((of) => placements.get(of)?.departedAt !== undefined),
  };
  let cleaner: StaleFlows;
  let boottime = 0;
  const leasing = leasingOn(
    ledger,
    { persist: async () => void (kernel.atCommit = kernel.flows.length) },
    {
      clock: { now: () => Date.now(), boottime: () => 0 },
      beforeCommit(inverses) {
        const wait = cleaner.beforeCommit(inverses);
        if (wait !== undefined) kernel.waits++;
        return wait;
      },
      committed: (_cause, _changes, _time, inverses) => cleaner.afterCommit(inverses),
    },
  );
  function create() {
    stop.abort();
    stop = new AbortController();
    cleaner = new StaleFlows({
      ledger,
      pool: addresses,
      strangers: () => [{ ip: ip("10.9.0.6"), kind: "address" }],
      now: () => Date.now(),
      trouble: (_about, error) => void troubles.push(error?.message),
      async deleteFlows(matches) {
        await new Promise((resolve) => setImmediate(resolve));
        if (kernel.isBroken) throw new Error("no ctnetlink");
        kernel.passes++;
        kernel.flows = kernel.flows.filter((one) => !matches(one));
        return 0;
      },
    });
    cleaner.load();
  }
  async function pass(seconds: number) {
    for (let left = seconds; left > 0; left--) {
      await vi.advanceTimersByTimeAsync(1_000);
      await leasing.submit("SWEEP", decideSweep);
    }
  }
  return {
    kernel,
    troubles,
    create,
    pass,
    async start() {
      create();
      void cleaner.run(stop.signal);
      await pass(1);
    },
    async bind(vm: number, address: string) {
      const request = {
        mac: mac(vm),
        ip: ip(address),
        mode: "init-reboot",
        seconds: 3_600,
      } as const;
      const bound = await leasing.submit("REQUEST", (_, at) =>
        decideBind(ledger, addresses, request, at),
      );
      expect(bound).toMatchObject({ kind: "bound", ip: address });
      const offer = ledger.offers.of(mac(vm));
      if (offer !== undefined) ledger.offers.drop(offer);
    },
    plug: (vm: number) => void placements.set(mac(vm), {}),
    unplug: (vm: number) => void placements.set(mac(vm), { departedAt: ++departures }),
    /** Ends the lease of the VM that is gone longest, and offers its address to this VM. */
    async reuse(vm: number) {
      const reuse = reuseInPool(ledger, addresses) ?? expect.fail("no lease may end");
      await leasing.submit("REUSE", (_, at) => decideReuse(ledger, reuse, ledger.ports, at));
      const [cooling] = ledger.cooling();
      if (cooling?.mac !== undefined) placements.delete(cooling.mac);
      const open = { isClosed: false, vms: undefined };
      const offer = decideOffer(
        ledger,
        addresses,
        { mac: mac(vm) },
        open,
        leasing.moment(),
      ).outcome;
      return offer.kind === "offer" ? offer.ip : expect.fail(offer.kind);
    },
    release: (vm: number) =>
      leasing.submit("RELEASE", (_, at) => decideReleaseMac(ledger, mac(vm), at, "reused")),
    reserve: (vm: number, address: string) =>
      leasing.submit("RESERVE", () =>
        decideReserve(ledger, addresses, {
          holder: { kind: "mac", name: mac(vm) },
          ip: ip(address),
        }),
      ),
    async add(id: string) {
      const attachment = { netns: "/n", stamp: stamp(++boottime) };
      const request = {
        owner: container(id),
        attachment,
        pool: addresses,
        requested: [],
        strict: false,
      };
      return (
        addressesOf(await leasing.submit("ADD", (_, at) => decideAttach(ledger, request, at)))[0] ??
        ""
      );
    },
    del: (id: string) =>
      leasing.submit("DEL", (_, at) =>
        decideDetach(ledger, { ...container(id), stamp: stamp(++boottime) }, at),
      ),
  };
}

async function afterRelease() {
  const node = host();
  await node.start();
  await node.bind(1, A);
  await node.bind(2, B);
  node.kernel.flows = [...flowsOf(A), ...flowsOf(B)];
  await node.release(1);
  return node;
}

test("entries go before the cool-down ends, and the next holder does not wait", async () => {
  const node = await afterRelease();
  await node.pass(115);
  expect(node.kernel.flows).toHaveLength(8);
  await node.pass(14);
  expect(node.kernel.flows).toEqual(flowsOf(B));
  await node.pass(2);
  await node.bind(3, A);
  expect(node.kernel).toMatchObject({ waits: 0, passes: 2 });
});

test("a renewal and a holder that returns keep their flows", async () => {
  const node = await afterRelease();
  await node.pass(60);
  await node.bind(1, A);
  await node.bind(2, B);
  await node.pass(200);
  expect(node.kernel.flows).toHaveLength(8);
  expect(node.kernel.waits).toBe(0);
});

test.for([false, true])(
  "a reserved address keeps its holder's flows (restart: %s)",
  async (restarts) => {
    const node = await afterRelease();
    await node.reserve(1, A);
    await node.bind(1, A);
    await node.release(1);
    await node.pass(200);
    if (restarts) await node.start();
    await node.bind(1, A);
    expect(node.kernel.flows).toHaveLength(8);
  },
);

test.for([false, true])(
  "an address reserved for another VM is clean before the commit (restart: %s)",
  async (restarts) => {
    const node = await afterRelease();
    await node.reserve(3, A);
    await node.pass(200);
    if (restarts) await node.start();
    await node.bind(3, A);
    expect(node.kernel).toMatchObject({ flows: flowsOf(B), atCommit: 4 });
  },
);

test("a start cleans free addresses, but not those of holders, of the host or of other networks", async () => {
  const node = await afterRelease();
  const kept = [
    ...node.kernel.flows,
    flow("10.9.0.1", REMOTE),
    flow("10.9.0.6", REMOTE),
    flow(NODE, REMOTE),
  ];
  node.kernel.flows = [...kept, ...flowsOf("10.9.0.4")];
  await node.start();
  expect(node.kernel.flows).toEqual(kept);
  await node.pass(130);
  expect(node.kernel.flows).toEqual(kept.slice(4));
});

test("an allocation that comes before the first pass waits", async () => {
  const node = host();
  node.kernel.flows = flowsOf(A);
  node.create();
  await node.bind(1, A);
  expect(node.kernel.atCommit).toBe(0);
});

test("pods that churn through a full pool never see old flows, and share passes", async () => {
  const node = host("10.10.0.0/25");
  await node.start();
  for (let count = 0; count < 1_000; count++) {
    const address = await node.add(`pod-${count}`);
    expect(node.kernel.flows.filter(({ original }) => original.source === address)).toEqual([]);
    node.kernel.flows.push(flow(address, REMOTE));
    await node.del(`pod-${count}`);
  }
  expect(node.kernel.waits).toBe(1);
  expect(node.kernel.passes).toBeLessThan(40);
});

/** Every address is leased to a VM that is gone and has left a flow. VM number N has the address that ends in N. */
async function fullOfGoneVms() {
  const node = host("10.10.0.0/26");
  await node.start();
  const boot = async (vm: number, address: string) => {
    node.plug(vm);
    await node.bind(vm, address);
    expect(node.kernel.flows.filter(({ original }) => original.source === address)).toEqual([]);
    node.kernel.flows.push(flow(address, REMOTE));
    node.unplug(vm);
  };
  for (let vm = 2; vm < 63; vm++) await boot(vm, `10.10.0.${vm}`);
  return { ...node, boot };
}

test("VMs that churn through a full pool never see old flows, and share passes", async () => {
  const node = await fullOfGoneVms();
  for (let vm = 64; vm < 250; vm++) {
    await node.boot(vm, await node.reuse(vm));
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(node.kernel.waits).toBe(1);
  expect(node.kernel.passes).toBeLessThan(16);
});

test("a gone VM that returns keeps its new flows, and they go before its address is reused", async () => {
  const node = await fullOfGoneVms();
  await node.boot(64, await node.reuse(64));
  const hasFlow = (address: string) =>
    node.kernel.flows.some(({ original }) => original.source === address);
  expect(["10.10.0.3", "10.10.0.4", "10.10.0.62"].map(hasFlow)).toEqual([false, false, true]);
  for (const vm of [3, 4]) {
    node.plug(vm);
    node.kernel.flows.push(flow(`10.10.0.${vm}`, REMOTE));
  }
  node.unplug(3);
  const reused = [];
  for (let vm = 65; vm < 100; vm++) {
    reused.push(await node.reuse(vm));
    await node.boot(vm, reused.at(-1) ?? "");
  }
  expect(reused).toContain("10.10.0.3");
  expect(hasFlow("10.10.0.4")).toBe(true);
});

test("a kernel that refuses is reported, stops no allocation, and is tried again", async () => {
  const node = host();
  node.kernel.isBroken = true;
  node.kernel.flows = flowsOf(B);
  await node.start();
  await node.bind(1, A);
  expect(node.troubles).toEqual(["no ctnetlink"]);
  node.kernel.isBroken = false;
  await node.pass(5);
  expect(node.troubles).toEqual(["no ctnetlink", undefined]);
  expect(node.kernel).toMatchObject({ flows: [], waits: 0 });
});
