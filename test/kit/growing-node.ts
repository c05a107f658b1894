// A node on the fake Google Cloud that takes blocks of its cluster, as one process after the other: each may be killed at any of its calls.

import { remoteMachine } from "#cli/cluster/cloud-worker.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { BlockWork, StoreMember } from "#broker/addresses/attach.ts";
import { furtherBlocks } from "#cluster/growth/further-blocks.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import { furtherPrefixes, isInService } from "#core/holdings/holdings.ts";
import { parsePoolFile, formatPoolFile, type PoolFile } from "#state/pool-file.ts";
import { editHoldings, holdingsOf } from "#state/pool-holdings.ts";
import { gkeScenario } from "#test/clouds/gce/scenario.ts";
import { NODE, TestNode, goalOf, testNode } from "#test/provision/gke/node.ts";
import { CONFIG, type TestCluster, testCluster } from "./central-store.ts";
import { joinAs } from "./join-as.ts";
import { type CallDeath, mortalCalls } from "./mortal-calls.ts";

/** The second machine of the project. */
export const OTHER = "gke-demo-pool-2";
const RANGE = { rangeName: "cocoon-pods", ipCidrRange: "172.20.0.0/16" };

export type Growing = BlockWork & StoreMember & { readonly store: StoreMember };

export interface GrowingNode {
  readonly cloud: TestNode;
  /** Blocks in which somebody has an address. */
  readonly used: Set<string>;
  /** A new process of the node's broker. Its calls end with "killed" once it died. */
  start(death?: CallDeath): Promise<Growing>;
  /** Its machine is off for good; what somebody else has who frees all that it had. */
  die(death?: CallDeath): Promise<Pick<Growing, "central" | "hands">>;
  /** What the cloud has on its machine beside what was there before. */
  leftInCloud(): readonly string[];
  /** Its further blocks as the store, pool.json and the cloud have them, sorted. */
  blocks(): Promise<
    Readonly<Record<"stored" | "open" | "recorded" | "aliased", readonly string[]>>
  >;
}

/** Two nodes of one cluster in one project. */
export interface GrowingNodes extends AsyncDisposable {
  readonly cluster: TestCluster;
  readonly nodes: readonly [GrowingNode, GrowingNode];
}

/** `parentCIDRs`: what the cluster has for them; `rules`: its other settings. */
export async function growingNodes(
  parentCIDRs = [RANGE.ipCidrRange],
  rules: object = {},
): Promise<GrowingNodes> {
  await using undo = new AsyncDisposableStack();
  const config = { ...CONFIG, parentCIDRs, prefixLength: 28, ...rules };
  const cluster = undo.use(await testCluster(config));
  const subnetworks = gkeScenario().subnetworks.map((one) => ({
    ...one,
    secondaryIpRanges: [...(one.secondaryIpRanges ?? []), RANGE],
  }));
  const first = await testNode(undo, { subnetworks });
  const server = await first.fake.startAll({ host: "127.0.0.1", port: 0 }, OTHER);
  const second = undo.use(new TestNode(first.fake, server, server, OTHER));
  const nodes = [
    await growingNode(cluster, first, { node: NODE, subnet: "172.20.100.0/28" }),
    await growingNode(cluster, second, { node: OTHER, subnet: "172.20.101.0/28" }),
  ] as const;
  const cleanUp = undo.move();
  return { cluster, nodes, [Symbol.asyncDispose]: () => cleanUp.disposeAsync() };
}

async function growingNode(
  cluster: TestCluster,
  cloud: TestNode,
  { node, subnet }: { readonly node: string; readonly subnet: string },
): Promise<GrowingNode> {
  const before = new Set(cloud.aliases(node));
  await cloud.init(goalOf(subnet, { nodeName: node, poolSize: 13, growing: true }));
  const used = new Set<string>();
  const own = new Set(cloud.aliases(node));
  const poolOf = (): PoolFile => {
    if (cloud.pool === undefined) throw new Error("there is no pool.json");
    return cloud.pool;
  };
  const about = () => ({ ...machineOf(poolOf()), fence: 1 });
  // As init does. Otherwise the other node could choose this subnet as a further block.
  let joined = await joinAs(cluster, { node, subnet, about: about() });
  return {
    cloud,
    used,
    async start(death) {
      await joined.session.close();
      joined = await joinAs(cluster, { node, subnet, about: about(), identity: joined.identity });
      return mortal(cluster, { ...joined, node }, { cloud, poolOf, used }, death);
    },
    async die(death) {
      await joined.session.close();
      cloud.fake.change({ kind: "set-status", instance: node, status: "TERMINATED" });
      return mortal(cluster, { ...joined, node }, { cloud, poolOf, used }, death);
    },
    leftInCloud: () => cloud.aliases(node).filter((range) => !before.has(range)),
    async blocks() {
      const stored = await furtherBlocks(cluster, { ...joined, node });
      const { blocks } = poolOf();
      return {
        stored: texts(stored.map(({ prefix }) => prefix)),
        open: texts(furtherPrefixes(holdingsOf(poolOf()), isInService)),
        recorded: blocks.map(({ subnet: text }) => text).toSorted(),
        aliased: cloud
          .aliases(node)
          .filter((range) => !own.has(range))
          .toSorted(),
      };
    },
  };
}

const texts = (blocks: readonly Prefix[]): readonly string[] => blocks.map(formatPrefix).toSorted();

interface Machine extends Pick<GrowingNode, "cloud" | "used"> {
  readonly poolOf: () => PoolFile;
}

function mortal(
  cluster: CentralStore,
  member: Growing["member"],
  { cloud, poolOf, used }: Machine,
  death: CallDeath | undefined,
): Growing {
  const call = mortalCalls(death);
  const { remote } = cloud.open();
  const { signal } = new AbortController();
  const { store } = cluster;
  const central: CentralStore = {
    ...cluster,
    store: {
      get: (keys) => store.get(keys),
      range: (prefix, options) => store.range(prefix, options),
      watch: (...about) => store.watch(...about),
      session: (seconds) => store.session(seconds),
      transaction: (asked) => call(() => store.transaction(asked)),
      [Symbol.asyncDispose]: async () => undefined,
    },
  };
  return {
    central,
    member,
    store: { central, member },
    owner: {
      read: async () => poolOf(),
      change: (change) =>
        call(async () => {
          const next = editHoldings(change)(poolOf());
          cloud.pool = parsePoolFile(formatPoolFile(next), "pool.json");
        }),
    },
    hands: {
      look: (machine) =>
        call(() => remote.look(remoteMachine(machine), signal)).then((said) => ({ ...said })),
      take: (machine) => call(() => remote.take(remoteMachine(machine), signal)),
      give: (machine) => call(() => remote.give(remoteMachine(machine), signal)),
    },
    isUnused: (block) => !used.has(formatPrefix(block)),
    signal,
  };
}
