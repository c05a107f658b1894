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
import { processorTime } from "#bench/processor.ts";
import { OURS, type Row, type Subject, against, atMost } from "#bench/row.ts";
import { DIST } from "#test/kit/broker-process.ts";

/** From the creation of a VM's tap to its DISCOVER. */
const BOOT_MS = 500;
/** VMs a second that boot together. */
const TOGETHER = 25_000;

const P50 = "p50, ms";
const LAST = "last ACK, ms";
const LOST = "lost, %";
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

const lost = atMost(0, "%", (of) => of(OURS, LOST));

export const guestRows: readonly Row[] = [
  {
    name: "vm-1",
    title: "A new VM, DISCOVER to ACK",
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
    goals: {
      "against Kea plus one flush": atMost(
        2,
        "×",
        (of) => of(OURS, P50) / (of("Kea", P50) + of(FLUSH, P50)),
      ),
      "against Kea with PostgreSQL": atMost(1, "×", against(KEA_POSTGRES, P50)),
    },
  },
  {
    name: "vm-140",
    title: "140 VMs boot together",
    rounds: 7,
    ours: (dist) => together(startOurs({ dist }), FULL_NODE),
    peers: {
      Kea: () => together(startKea(), FULL_NODE),
      [KEA_POSTGRES]: () => together(startKeaWithPostgres(), FULL_NODE),
    },
    goals: { "against Kea": atMost(1.5, "×", against("Kea", LAST)), lost },
  },
  {
    name: "vm-1000",
    title: "1,000 VMs boot together",
    rounds: 3,
    ours: (dist) => together(startOurs({ dist }), 1_000),
    peers: {
      Kea: () => together(startKea(), 1_000),
      [FEWER]: () => together(startOurs({ dist: DIST }), FULL_NODE),
    },
    goals: { [`against ${FEWER}`]: atMost(8, "×", against(FEWER, LAST)), lost },
  },
];
