// A dead node's addresses come back: once, in order, whoever leads and whenever he dies; and never those of a machine that runs.

import { setImmediate } from "node:timers/promises";
import { expect, test as plain } from "vitest";
import type { CentralStore } from "#cluster/central-store.ts";
import { FORGOTTEN, readNodes } from "#cluster/read-nodes.ts";
import { readNode } from "#cluster/records.ts";
import { readBlocks } from "#cluster/registration.ts";
import { pauseReclaim } from "#cluster/reclaim/pause.ts";
import { settle } from "#cluster/settle.ts";
import type { Transaction } from "#cluster/store.ts";
import { BrokerError } from "#core/errors.ts";
import { put } from "#test/kit/central-client.ts";
import { joinAs } from "#test/kit/join-as.ts";
import { type ReclaimWorld, reclaimWorld } from "#test/kit/reclaim-world.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const test = plain.concurrent;
const STEPS = ["fence", "begin-taking", "rest", "free"];

/** Living nodes too: so few that die are no mass failure. */
async function startWorld(living = 2): Promise<ReclaimWorld> {
  const world = await reclaimWorld();
  for (let number = 1; number <= living; number++) await joinAs(world, { node: `alive-${number}` });
  return world;
}

async function statusOf({ store, keys }: CentralStore, node: string): Promise<string> {
  const [entry] = await store.get([keys.nodes(node)]);
  const read = readNode(entry?.value ?? "");
  return "value" in read ? read.value.status : read.fault;
}

async function isFree({ store, keys }: CentralStore, node: string): Promise<boolean> {
  const blocks = await readBlocks(store, keys);
  const [saga] = await store.get([keys.reclaim(node)]);
  return saga === undefined && blocks.every((block) => block.node !== node);
}
const freed = (central: CentralStore, node: string) =>
  waitFor(() => isFree(central, node), { what: `${node}'s block to be free` });

test("a node whose machine is off loses its part in the cloud, then its block, which another gets", async () => {
  await using world = await startWorld();
  await world.die("dead");
  const [block] = (await readBlocks(world.store, world.keys)).filter(({ node }) => node === "dead");
  await using reclaimer = world.reclaimer("one");
  await freed(world, "dead");
  expect(world.taken).toEqual(["alias of dead"]);
  expect(reclaimer.steps()).toEqual(STEPS);
  expect(await statusOf(world, "dead")).toBe(FORGOTTEN);
  // The same name stands for the same place among the blocks.
  expect(await joinAs(world, { node: "dead" })).toMatchObject({ epoch: 2, subnet: block?.prefix });
});

test("the only reclaimer leads again after its key was deleted", async () => {
  await using world = await startWorld();
  const { store, keys } = world;
  await using _reclaimer = world.reclaimer("one");
  await waitFor(async () => (await store.get([keys.leader]))[0], { what: "a leader" });
  await settle(store, [], [{ key: keys.leader }]);
  await world.die("dead");
  await freed(world, "dead");
  expect(world.taken).toEqual(["alias of dead"]);
});

test("a machine that runs loses nothing, and a person is reminded while it is silent", async () => {
  await using world = await startWorld(19);
  await world.die("cut-off", "running");
  await using reclaimer = world.reclaimer("one");
  await world.die("dead");
  await freed(world, "dead");
  const about = (): string[] =>
    reclaimer.told.flatMap((told) => ("node" in told && told.node === "cut-off" ? told.event : []));
  await expect
    .poll(() => about().filter((one) => one === "node.running").length)
    .toBeGreaterThan(1);
  expect([...new Set(about())]).toEqual(["node.missing", "node.running"]);
  expect(await statusOf(world, "cut-off")).toBe("Ready");
});

test("a machine that starts again before anything was taken is a member again, in its epoch and on its block", async () => {
  await using world = await startWorld();
  const about = { fence: 5, machine: { platform: "gke", instance: "late" } };
  const before = await joinAs(world, { node: "late", about });
  await before.session.close();
  world.machines.set("late", { state: "stopped", holds: ["alias of late"] });
  const look = world.hands.look.bind(world.hands);
  let looks = 0;
  world.hands.look = async (machine, signal) => {
    const said = await look(machine, signal);
    if (++looks === 1) world.machines.set("late", { ...said, state: "running" });
    return said;
  };
  await using reclaimer = world.reclaimer("one");
  await waitFor(() => reclaimer.steps().includes("fence"), { what: "the end of its epoch" });
  const { node, identity } = { node: "late", identity: before.identity };
  const again = await waitFor(
    () =>
      joinAs(world, { node, identity }).catch((thrown: unknown) => {
        expect(thrown).toMatchObject({ code: "node-given-up" });
        return undefined;
      }),
    { what: "its return" },
  );
  expect(again).toMatchObject({ epoch: before.epoch, subnet: before.subnet });
  expect(reclaimer.steps()).toEqual(["fence", "call-off"]);
  expect(world.taken).toEqual([]);
});

test("one that runs on when another machine has its name keeps its block until a person frees it", async () => {
  await using world = await startWorld();
  await world.die("late");
  const look = world.hands.look.bind(world.hands);
  let looks = 0;
  world.hands.look = async (machine, signal) => {
    const said = await look(machine, signal);
    if (++looks === 1) return said;
    if (looks === 2) await joinAs(world, { node: "late" });
    return { ...said, state: "running" };
  };
  await using reclaimer = world.reclaimer("one");
  await waitFor(() => reclaimer.steps().includes("call-off"), { what: "the end of its way back" });
  expect(reclaimer.steps()).toEqual(["fence", "call-off"]);
  expect(world.taken).toEqual([]);
  const { nodes } = await readNodes(world);
  expect(nodes.filter(({ node }) => node === "late")).toMatchObject([
    { epoch: 1, status: "Replaced", blocks: [expect.anything()] },
    { epoch: 2, status: "Ready" },
  ]);
});

test("of two reclaimers one leads; what one has begun when it dies, the other ends", async () => {
  await using world = await startWorld();
  await world.die("dead");
  const first = world.reclaimer("one");
  await using second = world.reclaimer("two");
  await waitFor(() => first.steps().length + second.steps().length > 0, { what: "a first step" });
  await first[Symbol.asyncDispose]();
  await freed(world, "dead");
  expect([...first.steps(), ...second.steps()].toSorted()).toEqual(STEPS.toSorted());
  expect(world.taken).toEqual(["alias of dead"]);
});

/** Its `number`th transaction is its last word: made without its knowing, or never made. */
const killedAt = (world: ReclaimWorld, number: number, when: "before" | "after") => async () => {
  const central = await world.another();
  let count = 0;
  const transaction = async (wanted: Transaction) => {
    count += 1;
    if (count < number) return central.store.transaction(wanted);
    if (count === number && when === "after") await central.store.transaction(wanted);
    throw new BrokerError("store-refused", "it was killed");
  };
  return { ...central, store: { ...central.store, transaction } };
};

// The leader's place, and a transaction or more for each step.
test.each(
  [2, 3, 4, 5, 6, 7].flatMap((number) => [[number, "before"] as const, [number, "after"] as const]),
)(
  "killed at its %ith transaction, %s it: the next one comes to the same end",
  async (number, when) => {
    await using world = await startWorld();
    await world.die("dead");
    const open = killedAt(world, number, when);
    let isOpened = false;
    const first = world.reclaimer("one", async () => {
      if (isOpened) throw new BrokerError("store-refused", "it is dead");
      isOpened = true;
      return open();
    });
    await waitFor(() => isOpened, { what: "the first one's beginning" });
    await using _second = world.reclaimer("two");
    await freed(world, "dead");
    await first[Symbol.asyncDispose]();
    expect(world.taken).toEqual(["alias of dead"]);
    expect(await statusOf(world, "dead")).toBe(FORGOTTEN);
    expect(await statusOf(world, "alive-1")).toBe("Ready");
  },
);

test.each<[meanwhile: string, change: (central: CentralStore) => Promise<unknown>]>([
  ["somebody has suspended reclaim", (central) => pauseReclaim(central, "somebody looks into it")],
  ["another one leads", ({ store, keys }) => put(store, keys.leader, "{}")],
])("a step that was decided is not made when %s by then", async (_, change) => {
  await using world = await startWorld();
  await world.die("dead");
  const outcomes: boolean[] = [];
  await using _reclaimer = world.reclaimer("one", async () => {
    const central = await world.another();
    const transaction = async (wanted: Transaction) => {
      const isStep = wanted.changes.some(({ key }) => key === world.keys.reclaim("dead"));
      if (isStep) await change(world);
      const outcome = await central.store.transaction(wanted);
      if (isStep) outcomes.push(outcome.made);
      return outcome;
    };
    return { ...central, store: { ...central.store, transaction } };
  });
  await waitFor(() => outcomes.length > 0, { what: "its first step" });
  expect(outcomes).toEqual([false]);
});

test("a store that fails while the leader reads ends the leadership: what was seen before counts no more", async () => {
  await using world = await startWorld();
  await world.die("dead");
  const failing = Promise.withResolvers<never>();
  const look = world.hands.look.bind(world.hands);
  let [opened, asked, reads] = [0, 0, 0];
  world.hands.look = (...about) => (++asked === 1 ? failing.promise : look(...about));
  await using _reclaimer = world.reclaimer("one", async () => {
    opened += 1;
    const central = await world.another();
    const get = async (keys: readonly string[]) => {
      if (asked === 1 && ++reads === 2) {
        failing.reject(new BrokerError("store-unavailable", "nobody is there"));
        await setImmediate();
      }
      return central.store.get(keys);
    };
    return { ...central, store: { ...central.store, get } };
  });
  await freed(world, "dead");
  expect(opened).toBe(2);
});
