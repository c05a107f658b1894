// A node that grew is freed as a whole, by the reclaimer, by hand or by teardown, also when whoever does it is killed on the way.

import { join } from "node:path";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { formatPrefix, singlePrefix } from "#core/address/prefix.ts";
import { freeFurther } from "#broker/offline/cluster-subnet.ts";
import { systemClock } from "#service/system-clock.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { planForgetting } from "#cluster/forget-node.ts";
import { reserveBlocks } from "#cluster/growth/further-blocks.ts";
import { attach } from "#broker/addresses/attach.ts";
import { machineOf } from "#cluster/machine-record.ts";
import { readNodes } from "#cluster/read-nodes.ts";
import { freeByHand } from "#cluster/reclaim/free-by-hand.ts";
import { createReclaimer } from "#cluster/reclaim/reclaimer.ts";
import { joinAs } from "#test/kit/join-as.ts";
import { put } from "#test/kit/central-client.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { type GrowingNode, growingNodes } from "#test/kit/growing-node.ts";
import type { CallDeath } from "#test/kit/mortal-calls.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { NODE, type TestNode, onceOnly, patient } from "#test/provision/gke/node.ts";
import { MEMBER_FILE, keepIdentity } from "#state/member-file.ts";
import { waitFor } from "#test/kit/wait-for.ts";

/** So fast does time pass for a reclaimer. */
const SPEED = 20;
const thresholds = { session: 2, alert: 1, giveUp: 1, fence: 2, reuse: 1, reuseAtMost: 1 };
/** Calls at which it is killed, each in a world of its own. */
const AT_ONCE = 6;
const never = new AbortController().signal;

/** A node that grew, with its cluster. */
interface Grown extends GrowingNode, AsyncDisposable {
  readonly cluster: CentralStore;
}

type Freeing = (node: Grown, death?: CallDeath) => Promise<void>;

const byHand: Freeing = async (node, death) => {
  const { central, hands } = await node.die(death);
  const leaving = await planForgetting(central, NODE);
  const { machine } = leaving;
  const progress = <Result>(_: string, work: () => Promise<Result>) => work();
  await freeByHand({ central, hands, leaving, machine, progress, signal: never });
};

const byReclaimer: Freeing = async (node, death) => {
  const { central, hands } = await node.die(death);
  const stop = new AbortController();
  let trouble = "";
  const running = createReclaimer({
    open: async () => central,
    name: "one",
    hands,
    clock: { boottime: () => systemClock.boottime() * SPEED },
    tell: () => undefined,
    trouble: ({ message }) => void (trouble = message),
  }).run(stop.signal);
  await waitFor(async () => trouble !== "" || (await blocksOf(node)).length === 0, {
    what: "its end",
  });
  stop.abort();
  await running;
  if (trouble !== "") throw new Error(trouble);
};

/** pool.json goes last, so that the next run knows all. */
const byTeardown: Freeing = async (node, death = { call: Infinity, when: "after" }) => {
  await using folder = await temporaryFolder();
  const { cloud, cluster } = node;
  const pool = cloud.pool ?? expect.unreachable("no pool.json");
  const [entry] = await cluster.store.get([cluster.keys.nodes(NODE)]);
  const { instance, epoch } = JSON.parse(entry?.value ?? "");
  const member = { cluster: CONFIG.id, node: NODE, instance, epoch };
  await keepIdentity(join(folder.path, MEMBER_FILE), member);
  await teardownKilled(cloud, death);
  cloud.pool = pool;
  const { central } = await node.die({ ...death, call: death.call - 1 });
  await freeFurther({ nodeName: NODE, stateDir: folder.path }, pool, async () => central);
};

/** Its one change in the cloud is the first call at which it can die. */
async function teardownKilled(cloud: TestNode, { call, when }: CallDeath): Promise<void> {
  const { faults } = cloud.fake;
  if (call > 1) return void (await cloud.teardown());
  cloud.limits = onceOnly;
  const kind = when === "before" ? "hang" : "hang-after";
  faults.plan({ call: "instances.updateNetworkInterface", nth: 1, kind });
  await expect(cloud.teardown()).rejects.toThrow();
  faults.clear();
  cloud.limits = patient;
  throw new Error("killed");
}

const blocksOf = async ({ cluster }: Grown, name = NODE): Promise<readonly string[]> =>
  (await readNodes(cluster)).nodes.flatMap(({ node, blocks }) =>
    node === name ? blocks.map(formatPrefix) : [],
  );

async function grown(): Promise<Grown> {
  const world = await growingNodes(undefined, { reclaim: "automatic", thresholds });
  const { cluster } = world;
  const [node] = world.nodes;
  // Of fewer nodes, one that falls silent is too many for a reclaimer.
  for (const other of ["two", "three"]) await joinAs(cluster, { node: other });
  await joinAs(cluster, { node: "one", subnet: "172.20.7.0/28" });
  const growing = await node.start();
  await attach(growing, await reserveBlocks(growing.central, growing.member, 2));
  // An address has come from another node, and goes home.
  const guest = { subnet: "172.20.7.0/28", gateway: ip("172.20.7.1"), ips: [ip("172.20.7.9")] };
  const prefix = singlePrefix(ip("172.20.7.9"));
  const { epoch } = growing.member;
  await put(cluster.store, cluster.keys.block(prefix), JSON.stringify({ node: NODE, epoch }));
  const { cloud } = node;
  if (cloud.pool !== undefined) {
    const { machine = {} } = machineOf(cloud.pool);
    const about = { node: NODE, machine, eniIDs: [], blocks: [formatPrefix(prefix)] };
    await growing.hands.give(about, never);
    cloud.pool = { ...cloud.pool, blocks: [...cloud.pool.blocks, guest] };
  }
  expect(node.leftInCloud()).toHaveLength(4);
  return { ...node, cluster, [Symbol.asyncDispose]: () => world[Symbol.asyncDispose]() };
}

test.each([
  ["by hand", byHand, []],
  ["by the reclaimer", byReclaimer, []],
  ["by teardown, but for its subnet", byTeardown, ["172.20.100.0/28"]],
] as const)("%s, killed before and after each call", async (_, free, kept) => {
  /** Whether it came to its end without being killed. */
  const lives = async (death: CallDeath): Promise<boolean> => {
    await using node = await grown();
    const isOver = await free(node, death).then(
      () => true,
      (thrown: Error) => {
        expect(thrown.message).toBe("killed");
        return false;
      },
    );
    if (!isOver && (await blocksOf(node)).length > 0) await free(node);
    expect(node.leftInCloud()).toEqual([]);
    expect(await blocksOf(node)).toEqual(kept);
    expect(await blocksOf(node, "one")).toContain("172.20.7.9/32");
    return isOver;
  };
  const ended: boolean[] = [];
  while (!ended.includes(true)) {
    const calls = Array.from({ length: AT_ONCE }, (_each, index) => ended.length / 2 + index + 1);
    const deaths = calls.flatMap((call) => [
      { call, when: "before" } as const,
      { call, when: "after" } as const,
    ]);
    ended.push(...(await Promise.all(deaths.map(lives))));
  }
  expect(ended.filter((isOver) => !isOver).length).toBeGreaterThan(5);
});
