// A machine takes a dead node's place while others want something of it too: whoever comes too late is told before anything is lost.

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { expect, test as plain } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { placeFor } from "#cli/cluster/stand-by.ts";
import { holdPlace } from "#cluster/takeover/claim.ts";
import { readEstate } from "#cluster/takeover/estate.ts";
import { takeOver } from "#cluster/takeover/take-over.ts";
import { setDrain } from "#cluster/drain-node.ts";
import { forgetNode, planForgetting } from "#cluster/forget-node.ts";
import { readReclaim } from "#cluster/reclaim/reclaim-view.ts";
import { Transitions } from "#cluster/reclaim/transitions.ts";
import { takeSubnet } from "#cluster/join.ts";
import { readNodes } from "#cluster/read-nodes.ts";
import { readNode } from "#cluster/records.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { CONFIG, type TestCluster, testCluster } from "#test/kit/central-store.ts";
import { joinAs } from "#test/kit/join-as.ts";
import { reclaimWorld } from "#test/kit/reclaim-world.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { BrokerError } from "#core/errors.ts";

const test = plain.concurrent;
const SUBNET = "10.1.7.0/24";

async function site(undo: AsyncDisposableStack) {
  const cluster = undo.use(await testCluster());
  const { path } = undo.use(await temporaryFolder());
  const { session, epoch } = await joinAs(cluster, { node: "old", subnet: SUBNET });
  await session.close();
  const newcomer = {
    node: "new",
    memberFile: join(path, "member.json"),
    bootId: "boot",
    about: {},
  };
  const asked: string[] = [];
  const live = await cluster.store.session(30);
  return {
    cluster,
    newcomer,
    asked,
    epoch,
    live,
    take: async (heir = newcomer) =>
      takeOver({
        central: cluster,
        estate: await readEstate(cluster, "old", true),
        newcomer: heir,
        session: live,
        clock: systemClock,
        signal: new AbortController().signal,
        hands: {
          async look() {
            asked.push("look");
            return { state: "stopped", holds: [] };
          },
          take: async () => undefined,
        },
        progress: () => undefined,
        keepLeases: async () => undefined,
      }),
  };
}

const blocksOf = async (cluster: TestCluster) =>
  (await readNodes(cluster)).nodes.map(({ node, status, blocks }) => [
    node,
    status,
    ...blocks.map(formatPrefix),
  ]);

test("a machine that was a member once, and was forgotten, is a new one", async () => {
  await using undo = new AsyncDisposableStack();
  const { cluster, newcomer, take } = await site(undo);
  await takeSubnet(cluster, { ...newcomer, subnet: undefined });
  await forgetNode(cluster, await planForgetting(cluster, "new"));
  expect(await take()).toMatchObject({ epoch: 2 });
  expect(await blocksOf(cluster)).toEqual([["new", "Ready", SUBNET]]);
});

test("one that cannot be a member is refused before anything is taken", async () => {
  await using undo = new AsyncDisposableStack();
  const { cluster, asked, take } = await site(undo);
  await joinAs(cluster, { node: "new", subnet: "10.1.9.0/24" });
  await expect(take()).rejects.toThrow("another machine is registered as node new");
  expect(asked).toEqual([]);
  expect(await blocksOf(cluster)).toContainEqual(["old", "Suspect", SUBNET]);
});

test("a node is not given up for itself", async () => {
  await using undo = new AsyncDisposableStack();
  const { cluster, newcomer, take } = await site(undo);
  const old = { ...newcomer, node: "old" };
  await forgetNode(cluster, await planForgetting(cluster, "old"));
  await takeSubnet(cluster, { ...old, subnet: undefined });
  await expect(take(old)).rejects.toThrow("this machine is old itself");
  expect(await blocksOf(cluster)).toEqual([["old", "Suspect", expect.any(String)]]);
});

test("while somebody frees what the node has, nobody takes its place; nor the other way round", async () => {
  await using undo = new AsyncDisposableStack();
  const { cluster, live, take } = await site(undo);
  const leaving = await planForgetting(cluster, "old");
  const token = await holdPlace(cluster, leaving, live);
  await expect(take()).rejects.toMatchObject({ code: "already-running" });
  await cluster.store.transaction({
    id: randomUUID(),
    conditions: [],
    changes: [{ key: token.key, value: JSON.stringify({ node: "new", instance: "i" }) }],
  });
  await expect(holdPlace(cluster, leaving, live)).rejects.toMatchObject({ code: "stale-call" });
  await expect(forgetNode(cluster, leaving, [token])).rejects.toMatchObject({ code: "stale-call" });
  expect(await blocksOf(cluster)).toEqual([["old", "Suspect", SUBNET]]);
});

test("a node that was forgotten leaves nothing of a takeover that was cut off", async () => {
  await using undo = new AsyncDisposableStack();
  const { cluster, epoch } = await site(undo);
  const key = cluster.keys.reclaim("old");
  const saga = { epoch, step: "taking", fence: 0, machine: {}, blocks: [SUBNET], heir: "gone" };
  await cluster.store.transaction({
    id: randomUUID(),
    conditions: [],
    changes: [{ key, value: JSON.stringify(saga) }],
  });
  const known = (await readReclaim(cluster)).sagas.get("old") ?? expect.unreachable("a saga");
  await forgetNode(cluster, await planForgetting(cluster, "old"));
  expect(await cluster.store.get([key])).toEqual([undefined]);
  // Nor does it end the reclaimer that was about to free it.
  const unasked = () => expect.unreachable("a call to the cloud");
  const cloud = { look: unasked, take: unasked, give: unasked };
  expect(await new Transitions(cluster, []).free("old", known, cloud, AbortSignal.abort())).toBe(
    false,
  );
});

test("a machine may run on only if its node was emptied, and has said so since it was last asked", async () => {
  await using undo = new AsyncDisposableStack();
  const { cluster } = await site(undo);
  const { store, keys } = cluster;
  const put = (key: string, value?: object) =>
    store.transaction({
      id: randomUUID(),
      conditions: [],
      changes: [{ key, ...(value && { value: JSON.stringify(value) }) }],
    });
  const say = async () => {
    const [entry] = await store.get([keys.nodes("old")]);
    const read = readNode(entry?.value ?? "");
    if ("value" in read) await put(keys.nodes("old"), { ...read.value, closed: "it is drained" });
  };
  const terms = async () =>
    readEstate(cluster, "old", false).then(
      (estate) => estate.terms.mayRun,
      (thrown: BrokerError) => thrown.code,
    );
  await setDrain(cluster, "old", true);
  await say();
  expect(await terms()).toBe(true);
  const held = `${keys.pool()}10.1.7.20`;
  await put(held, { node: "old", epoch: 1, holder: "container c1 eth0 (cocoon)" });
  expect(await terms()).toBe("not-confirmed");
  await put(held);
  await setDrain(cluster, "old", false);
  // It heard that, gives addresses away again, and was cut off before it could say so.
  await setDrain(cluster, "old", true);
  expect(await terms()).toBe("not-confirmed");
});

test("an heir that dies on a platform without a cloud leaves the reclaimer at work for others", async () => {
  await using world = await reclaimWorld();
  for (const node of ["alive-1", "alive-2", "alive-3"]) await joinAs(world, { node });
  const { session, epoch } = await joinAs(world, { node: "local", subnet: SUBNET });
  await session.close();
  const saga = { epoch, step: "fencing", fence: 0, machine: {}, blocks: [SUBNET], heir: "gone" };
  await world.store.transaction({
    id: randomUUID(),
    conditions: [],
    changes: [{ key: world.keys.reclaim("local"), value: JSON.stringify(saga) }],
  });
  const look = world.hands.look.bind(world.hands);
  world.hands.look = async (about, signal) => {
    if (about.machine["platform"] !== undefined) return look(about, signal);
    throw new BrokerError("unsupported-platform", "no cloud can be asked");
  };
  await world.die("dead");
  await using reclaimer = world.reclaimer("one");
  await waitFor(async () => reclaimer.steps().includes("free"), {
    what: "the other one's freedom",
  });
  const [left] = await world.store.get([world.keys.reclaim("local")]);
  expect(left?.value).toContain('"heir":"gone"');
});

test("a standby passes over what the machine of its name before it took", async () => {
  await using undo = new AsyncDisposableStack();
  const cluster = undo.use(await testCluster({ ...CONFIG, reclaim: "automatic" }));
  const { path: stateDir } = undo.use(await temporaryFolder());
  const { session, epoch } = await joinAs(cluster, { node: "new", about: { tookOver: "old" } });
  await session.close();
  const place = () => placeFor(cluster, { nodeName: "new", stateDir }, "gke", new Set());
  expect(await place()).toBeUndefined();
  const machine = { platform: "gke" };
  const saga = { epoch, step: "fencing", fence: 600, machine, blocks: [SUBNET] };
  await cluster.store.transaction({
    id: randomUUID(),
    conditions: [],
    changes: [{ key: cluster.keys.reclaim("new"), value: JSON.stringify(saga) }],
  });
  expect(await place()).toMatchObject({ node: "new" });
});
