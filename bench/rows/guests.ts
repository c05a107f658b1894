// VMs that boot and ask for an address: one alone, or all VMs of a node together.

import { setTimeout as delay } from "node:timers/promises";
import {
  type DhcpServer,
  FULL_NODE,
  startDnsmasq,
  startKea,
  startKeaWithPostgres,
  startOurs,
} from "#bench/dhcp-servers.ts";
import { startFlushing } from "#bench/flush.ts";
import { median } from "#bench/median.ts";
import { processorTime, residentMemory } from "#bench/processor.ts";
import { OURS, type Row, type Start, type Subject, against, atMost } from "#bench/row.ts";
import { DIST } from "#test/kit/broker-process.ts";

/** From the creation of a VM's tap to its DISCOVER. */
const BOOT_MS = 500;
/** VMs a second that boot together. */
const TOGETHER = 25_000;
/** The same for VMs that each find the server idle. */
const ONE_BY_ONE = 10;
const FIRST_VMS = 16;
/** From a cold server's start to the first DISCOVER. */
const COLD_MS = 5_000;

const P50 = "p50, ms";
const LAST = "last ACK, ms";
const LOST = "lost, %";
const MEMORY = "memory afterwards, MiB";
const TIME = "processor time for a VM, ms";

const FLUSH = "one flush";
const KEA_POSTGRES = "Kea with PostgreSQL";
const FEWER = `${FULL_NODE} VMs`;

/** Each sample adds one VM to a full node. Its tap was created a round earlier. */
async function alone(starting: Promise<DhcpServer>): Promise<Subject> {
  const server = await starting;
  await server.vms.plug(1);
  return {
    async sample() {
      const before = processorTime(server.pids());
      const { p50, bound } = await server.vms.boot(1);
      if (bound === 0) throw new Error("a lone VM got no address");
      const used = processorTime(server.pids()) - before;
      await server.vms.plug(1);
      return { [P50]: p50, [TIME]: used };
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

/** Each sample replaces all VMs of the node by new ones. */
async function together(starting: Promise<DhcpServer>, count: number): Promise<Subject> {
  const server = await starting;
  return {
    async sample() {
      await server.vms.deleteAll();
      await server.vms.plug(count);
      await delay(BOOT_MS);
      const before = processorTime(server.pids());
      const { bound, lastAck } = await server.vms.boot(TOGETHER);
      const used = processorTime(server.pids()) - before;
      return { [LAST]: lastAck, [LOST]: (100 * (count - bound)) / count, [TIME]: used / bound };
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

/**
 * Each sample has a new server that has served nothing. It is started twice, because a host that reboots has run it before.
 */
const cold =
  (start: (served: number) => Promise<DhcpServer>, count: number, rate = TOGETHER): Start =>
  async () => ({
    async sample() {
      await using server = await start(0);
      await server.kill();
      await Promise.all([server.start(), delay(COLD_MS - BOOT_MS)]);
      await server.vms.plug(count);
      await delay(BOOT_MS);
      const before = processorTime(server.pids());
      const { bound, p50, lastAck } = await server.vms.boot(rate);
      const time = { [TIME]: (processorTime(server.pids()) - before) / bound };
      if (rate !== TOGETHER) {
        if (bound < count) throw new Error("a lone VM got no address");
        return { [P50]: p50, ...time };
      }
      await delay(BOOT_MS);
      const memory = server.pids().reduce((sum, pid) => sum + residentMemory(pid), 0);
      return {
        [LAST]: lastAck,
        [LOST]: (100 * (count - bound)) / count,
        [MEMORY]: memory,
        ...time,
      };
    },
    [Symbol.asyncDispose]: async () => undefined,
  });

const ours = (dist: string) => (served: number) => startOurs({ dist }, served);

/** The median of as many flushes as there are first VMs, at their pace. */
async function firstFlushes(): Promise<Subject> {
  const disk = await startFlushing();
  return {
    ...disk,
    async sample() {
      const times: number[] = [];
      while (times.length < FIRST_VMS) {
        await delay(1_000 / ONE_BY_ONE);
        times.push((await disk.sample())[P50] ?? Number.NaN);
      }
      return { [P50]: median(times) };
    },
  };
}

const lost = atMost(0, "%", (of) => of(OURS, LOST));
const aloneGoals = {
  "against Kea plus one flush": atMost(
    1.5,
    "×",
    (of) => of(OURS, P50) / (of("Kea", P50) + of(FLUSH, P50)),
  ),
  "against Kea with PostgreSQL": atMost(1, "×", against(KEA_POSTGRES, P50)),
};
const togetherGoals = { "against Kea": atMost(2, "×", against("Kea", LAST)), lost };

export const guestRows: readonly Row[] = [
  {
    name: "vm-1",
    title: `A new VM, DISCOVER to ACK, the first ${FIRST_VMS} after a start`,
    rounds: 3,
    ours: (dist) => cold(ours(dist), FIRST_VMS, ONE_BY_ONE)(),
    peers: {
      Kea: cold(startKea, FIRST_VMS, ONE_BY_ONE),
      [KEA_POSTGRES]: cold(startKeaWithPostgres, FIRST_VMS, ONE_BY_ONE),
      dnsmasq: cold(startDnsmasq, FIRST_VMS, ONE_BY_ONE),
      [FLUSH]: firstFlushes,
    },
    goals: aloneGoals,
  },
  {
    name: "vm-1-warm",
    title: `The same after ${FULL_NODE} VMs`,
    rounds: 30,
    every: BOOT_MS,
    together: 5,
    ours: (dist) => alone(startOurs({ dist })),
    peers: {
      Kea: () => alone(startKea()),
      [KEA_POSTGRES]: () => alone(startKeaWithPostgres()),
      dnsmasq: () => alone(startDnsmasq()),
      [FLUSH]: startFlushing,
    },
    goals: aloneGoals,
  },
  {
    name: "vm-140",
    title: "140 VMs boot together after a start",
    rounds: 5,
    ours: (dist) => cold(ours(dist), FULL_NODE)(),
    peers: {
      Kea: cold(startKea, FULL_NODE),
      [KEA_POSTGRES]: cold(startKeaWithPostgres, FULL_NODE),
    },
    goals: { ...togetherGoals, memory: atMost(90, "MiB", (of) => of(OURS, MEMORY)) },
  },
  {
    name: "vm-140-warm",
    title: "The same, again and again",
    rounds: 7,
    ours: (dist) => together(startOurs({ dist }), FULL_NODE),
    peers: {
      Kea: () => together(startKea(), FULL_NODE),
      [KEA_POSTGRES]: () => together(startKeaWithPostgres(), FULL_NODE),
    },
    goals: togetherGoals,
  },
  {
    name: "vm-1000",
    title: "1,000 VMs boot together after a start",
    rounds: 3,
    ours: (dist) => cold(ours(dist), 1_000)(),
    peers: { Kea: cold(startKea, 1_000), [FEWER]: cold(ours(DIST), FULL_NODE) },
    goals: { [`against ${FEWER}`]: atMost(7.5, "×", against(FEWER, LAST)), lost },
  },
];
