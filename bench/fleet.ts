// A thousand nodes in this process, each with its own connection, session, ledger and mirror, and the etcd that they share.

import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { type ClusterMember, startMember } from "#test/kit/cluster-member.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type EtcdWorld, etcdWorld } from "#test/stores/etcd-world.ts";
import { inParallel } from "./client.ts";
import { processorTime } from "./processor.ts";

export const NODES = 1_000;
export const LEASES = 140;
/** For one node, on a machine that has hardly any time for them. */
const JOIN_LIMIT_MS = 900_000;
/** Changes of a busy fleet: each second so many nodes give so many addresses to others. */
const BUSY_NODES = 17;
const BUSY_LEASES = 5;

/** Seconds on the clock, and of processor time. */
export interface Used {
  readonly seconds: number;
  readonly store: number;
  readonly nodes: number;
}

/** What etcd and this process, which plays the nodes, take for some work. */
export async function usedFor(etcd: EtcdWorld, work: () => Promise<unknown>): Promise<Used> {
  const look = () => [
    performance.now(),
    processorTime([etcd.members[0].pid()]),
    processorTime([process.pid]),
  ];
  const before = look();
  await work();
  const [seconds = 0, store = 0, nodes = 0] = look().map(
    (now, index) => (now - (before[index] ?? 0)) / 1e3,
  );
  return { seconds, store, nodes };
}

export interface Fleet extends AsyncDisposable {
  readonly etcd: EtcdWorld;
  /** Every node registers, and tells of its leases. */
  join(): Promise<void>;
  /** Leases change for so long. */
  change(seconds: number): Promise<void>;
}

/** Subnets of 10.64.0.0/14 by number. */
const blockOf = (node: number): string => `10.${64 + (node >> 8)}.${node & 255}`;

export async function startFleet(): Promise<Fleet> {
  await using undo = new AsyncDisposableStack();
  const { path: folder } = undo.use(await temporaryFolder());
  const etcd = undo.use(await etcdWorld());
  await using cluster = await smallCluster(etcd.address);
  await cluster.put(cluster.central.keys.config, { ...CONFIG, parentCIDRs: ["10.64.0.0/14"] });
  const nodes: ClusterMember[] = [];
  const open = () =>
    openCentralStore(etcd.address, { clock: systemClock, trouble: () => undefined });
  undo.defer(async () => {
    await Promise.all(nodes.map((node) => node[Symbol.asyncDispose]()));
  });
  const kept = undo.move();
  return {
    etcd,
    join: () =>
      inParallel(NODES, async (number) => {
        const block = blockOf(number);
        const about = { node: `node-${number}`, block: `${block}.0/24` };
        const node = startMember(join(folder, `${number}`), open, about);
        nodes[number] = node;
        for (let host = 1; host <= LEASES; host++) node.lease(`${block}.${host}`);
        await waitFor(() => node.unsynced() === 0, {
          limit: JOIN_LIMIT_MS,
          what: `the leases of ${about.node}`,
        });
      }),
    async change(seconds) {
      for (let turn = 0; turn < seconds * BUSY_NODES; turn++) {
        const number = turn % NODES;
        for (let host = 1; host <= BUSY_LEASES; host++)
          nodes[number]?.lease(`${blockOf(number)}.${host}`, { since: Date.now() });
        await delay(1_000 / BUSY_NODES);
      }
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
