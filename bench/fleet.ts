// A thousand nodes in this process, each with its own connection, session, ledger and mirror, and the etcd that they share.

import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { readAll } from "#cluster/read-all.ts";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { type ClusterMember, startMember } from "#test/kit/cluster-member.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { etcdWorld } from "#test/stores/etcd-world.ts";
import { inParallel } from "./client.ts";
import { processorTime } from "./processor.ts";

export const NODES = 1_000;
/** Until the last node's first passes are over and etcd has flushed them. */
const SETTLE_MS = 3_000;
/** For one node, on a machine that has hardly any time for them. */
const JOIN_LIMIT_MS = 900_000;

/** etcd's counters at one moment. Times are in milliseconds. */
interface Reading {
  readonly at: number;
  readonly processor: number;
  readonly bytes: number;
  readonly revision: number;
}

export interface Fleet extends AsyncDisposable {
  read(): Promise<Reading>;
  /** Throws unless every node has its session. */
  requireMembers(): Promise<void>;
}

/** Subnets of 10.64.0.0/14 by number. */
const blockOf = (node: number): string => `10.${64 + (node >> 8)}.${node & 255}`;

export async function startFleet(): Promise<Fleet> {
  await using undo = new AsyncDisposableStack();
  const { path: folder } = undo.use(await temporaryFolder());
  const etcd = undo.use(await etcdWorld());
  const cluster = undo.use(await smallCluster(etcd.address));
  const { store, keys, usage } = cluster.central;
  await cluster.put(cluster.central.keys.config, { ...CONFIG, parentCIDRs: ["10.64.0.0/14"] });
  const nodes: ClusterMember[] = [];
  const open = () =>
    openCentralStore(etcd.address, { clock: systemClock, trouble: () => undefined });
  undo.defer(async () => {
    await Promise.all(nodes.map((node) => node[Symbol.asyncDispose]()));
  });
  await inParallel(NODES, async (number) => {
    const about = {
      node: `node-${number}`,
      block: `${blockOf(number)}.0/24`,
      more: { random: Math.random },
    };
    const node = startMember(join(folder, `${number}`), open, about);
    nodes.push(node);
    node.lease(`${blockOf(number)}.2`);
    await node.member(1);
  });
  await waitFor(() => nodes.every((node) => node.unsynced() === 0), {
    limit: JOIN_LIMIT_MS,
    what: "the nodes' leases",
  });
  await delay(SETTLE_MS);
  const kept = undo.move();
  return {
    read: async () => ({
      at: performance.now(),
      processor: processorTime([etcd.members[0].pid()]),
      bytes: (await usage?.())?.used ?? Number.NaN,
      revision: Number((await store.range(keys.config, { limit: 1 })).revision),
    }),
    async requireMembers() {
      const { entries } = await readAll(store, keys.sessions(), NODES);
      if (entries.length < NODES) throw new Error(`only ${entries.length} nodes are members`);
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
