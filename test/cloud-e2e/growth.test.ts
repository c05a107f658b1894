// A node that takes its addresses as it needs them: pods use up the first ones, more come by themselves, and go when nobody needs them.
import { expect, test } from "vitest";
import { type BrokerProcess, startBroker } from "#test/kit/broker-process.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { callPlugin } from "#test/kit/plugin-call.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { endRecovery } from "#test/kit/central-server.ts";
import { poolPath, readPool } from "./answers.ts";
import { openGkeWorld } from "./gke-world.ts";
import { linkOf, plugGuest, reach } from "./serving.ts";
import { AT_ONCE } from "./volcengine-scenario.ts";
import { openVolcengineWorld } from "./volcengine-world.ts";
import type { World } from "./world.ts";

const RANGE = "10.205.96.0/19";
/** Addresses of a /28 without network, gateway and broadcast; as many on an interface here. */
const FIRST = 13;
const PODS = Array.from({ length: 2 * FIRST }, (_, index) => `pod-${index}`);
/** Seconds by which a later boot time is ahead: every address has rested by then. */
const RESTED = "200";

/** Makes the node's first pool; answers where its store is, if it needs one. */
type SetUp = (world: World, undo: AsyncDisposableStack) => Promise<string | undefined>;

async function inCluster(world: World, undo: AsyncDisposableStack): Promise<string> {
  const { node, fake } = world;
  const range = { rangeName: "cocoon-pods", ipCidrRange: RANGE };
  await fake.change({ kind: "add-secondary-range", subnetwork: "nodes", ...range });
  const etcd = undo.use(await startEtcd({ at: [{ namespace: world.vpc, ip: world.host }] }));
  const store = `etcd://${etcd.members[0].address}`;
  const shape = ["--parent", RANGE, "--prefix-length", "28"];
  await node.cocoonNet("cluster", "init", "--store", store, ...shape);
  await endRecovery(world.vpc, { url: store });
  await node.cocoonNet("init", "--platform", "gke", "--store", store, "--pool-size", "auto");
  return store;
}

async function alone({ node, init }: World): Promise<undefined> {
  await node.cocoonNet(...init.slice(0, -1), "auto");
}

/** Three interfaces beside those of others, each with as many addresses as a /28. */
const openSmallVolcengine = () =>
  openVolcengineWorld({
    settings: AT_ONCE,
    scenario: (scenario) => ({
      ...scenario,
      regions: scenario.regions.map((region) => ({
        ...region,
        instanceTypes: region.instanceTypes?.map(({ id }) => ({
          id,
          maxEnis: 5,
          maxIpsPerEni: FIRST + 1,
        })),
      })),
    }),
  });

test.each<[string, () => Promise<World>, SetUp]>([
  ["GKE", openGkeWorld, inCluster],
  ["Volcengine", openSmallVolcengine, alone],
])(
  "%s: pods that use up the first addresses are refused once at most; the node grows, and shrinks when they are gone",
  async (_, open, setUp) => {
    await using world = await open();
    await using undo = new AsyncDisposableStack();
    const { node, fake } = world;
    const store = await setUp(world, undo);
    const { ips: first } = await readPool(node);
    expect(first).toHaveLength(FIRST);

    const flags = store === undefined ? [] : ["--store", store];
    const broker = await startBroker({ ...node, flags });
    const call = (verb: "ADD" | "DEL", id: string) =>
      callPlugin(node, node.namespace.path, { verb, id });
    let refused = 0;
    for (const id of PODS) {
      const before = await sizeOf(broker);
      const tried = await call("ADD", id);
      if (tried.code === 0) continue;
      refused++;
      expect(JSON.parse(tried.stdout)).toMatchObject({ code: 11 });
      await waitFor(async () => (await sizeOf(broker)) > before, { what: "the pool to grow" });
      expect(await call("ADD", id)).toMatchObject({ code: 0 });
    }
    expect(refused).toBeLessThanOrEqual(1);
    await using guest = await plugGuest(world, 1);
    expect(first).not.toContain(guest.address);
    const link = await linkOf(world, guest.address);
    expect((await reach(world, guest)).inside).toMatchObject({ link, from: guest.address });
    world.check();

    await guest[Symbol.asyncDispose]();
    const held = `/v1/leases/${guest.address}`;
    // Not before the broker sees that nobody answers for it any more.
    await waitFor(async () => (await broker.ask("DELETE", held)).status === 200, {
      what: "the guest's address to be given back",
    });
    for (const id of PODS) await call("DEL", id);
    await broker.stop();
    await using later = await startBroker({
      ...node,
      command: ["unshare", "--time", "--boottime", RESTED, ...node.command],
      flags,
    });
    const isSmall = async () => {
      const pool = await readPoolFile(poolPath(node));
      return pool?.blocks.length === 0 && pool.ips?.length === FIRST;
    };
    await waitFor(isSmall, { what: "the pool to shrink" });
    expect(await sizeOf(later)).toBe(FIRST);
    await later.stop();
    await node.tryWith(store === undefined ? {} : { COCOON_NET_STORE: store }, "teardown", "--yes");
    expect(await world.leftovers()).toEqual([]);
    expect(await fake.unexpected()).toEqual([]);
  },
);

async function sizeOf(broker: BrokerProcess): Promise<number> {
  const { body } = await broker.ask("GET", "/v1/status");
  return (body as { pool: { size: number } }).pool.size;
}
