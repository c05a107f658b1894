// An address is on its way, or away, while a node dies, is forgotten, taken over or set up anew: it is lost to nobody, and never at two nodes.

import { describe, expect, test } from "vitest";
import { toBrokerError } from "#core/errors.ts";
import { deleteLease } from "#core/ledger/record.ts";
import { forgetNode, planForgetting } from "#cluster/forget-node.ts";
import { newStep } from "#cluster/reclaim/saga-record.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { put, surely } from "#test/kit/central-client.ts";
import {
  ADDRESS,
  GUEST,
  ONE,
  SUBNET,
  THREE,
  TWO,
  UNTIL,
  at,
  begin,
  expectGuestOn,
  isOnItsWayTo,
  ledgerOf,
  strand,
} from "#test/kit/moving-guest.ts";
import type { MovingWorld } from "#test/kit/moving-world.ts";
import { waitFor } from "#test/kit/wait-for.ts";

/** Unless the new node takes it up already. */
async function goHome(world: MovingWorld): Promise<void> {
  try {
    await world.move(ADDRESS, ONE);
  } catch (thrown) {
    expect(toBrokerError(thrown).code).toBe("object-in-use");
  }
}

test("a node that dies after each thing that it does, and comes back later, serves nothing that went home meanwhile", async () => {
  let isOver = false;
  let effects = 0;
  while (!isOver) {
    await using world = await begin();
    const double = new Set<string>();
    const watch = setInterval(() => {
      const { served } = world.holders(ADDRESS);
      if (served.length > 1) double.add(served.join());
    }, 1);
    world.strikeAfter(++effects, true);
    const stop = new AbortController();
    const going = world.move(ADDRESS, TWO, world.hands, { signal: stop.signal });
    const settled = going.then(
      () => (isOver = true),
      () => undefined,
    );
    await waitFor(() => isOver || world.strikes() > 0, { what: "a death or an arrival" });
    stop.abort();
    await settled;
    // It may have arrived in the moment in which its new node died, and the command not have seen it.
    const [move] = await world.store.get([world.keys.moves(ADDRESS)]);
    isOver ||= move === undefined;
    world.strikeAfter(Infinity);
    // The one that had it must be there to take it back.
    await world.nodes[0]?.kill();
    await world.nodes[0]?.start();
    if (!isOver) await goHome(world);
    await world.nodes[1]?.kill();
    await world.nodes[1]?.start();
    await world.move(ADDRESS, TWO);
    await world.move(ADDRESS, ONE);
    expectGuestOn(world, ONE);
    clearInterval(watch);
    expect([...double], `after ${effects}`).toEqual([]);
  }
  expect(effects).toBeGreaterThan(5);
});

test("a move whose aim was forgotten on the way takes nothing from who has the address by now", async () => {
  await using world = await begin();
  await strand(world);
  const [one, two] = world.nodes;
  await two?.joined.session.close();
  await forgetNode(world, await planForgetting(world, TWO));
  // As the first node's subnet comes to another machine when that node is forgotten too.
  await one?.kill();
  await one?.joined.session.close();
  await forgetNode(world, await planForgetting(world, ONE));
  await put(world.store, world.keys.block(SUBNET), JSON.stringify({ node: "heir", epoch: 1 }));
  await expect(world.move(ADDRESS, THREE)).rejects.toMatchObject({ code: "not-ready" });
  expect(await world.store.get([world.keys.single(ADDRESS)])).toEqual([undefined]);
});

test("an address whose node was forgotten comes home, and its guest finds it there", async () => {
  await using world = await begin();
  await world.move(ADDRESS, TWO);
  const [one, two] = world.nodes;
  const expiry = new Date(UNTIL).toISOString();
  const lease = { node: TWO, epoch: 1, mac: GUEST, holder: `guest ${GUEST}`, expiry };
  await put(world.store, world.keys.pool(ADDRESS), JSON.stringify(lease));
  await two?.kill();
  await two?.joined.session.close();
  // It had not let it go to a third node, and nobody has taken note of that.
  const [from, to] = [TWO, THREE].map((node) => ({ node, epoch: 1 }));
  const home = { subnet: "10.1.1.0/24", gateway: "10.1.1.1" };
  const places = [{ ...from, machine: two?.machine }];
  const refused = { step: "releasing", from, to, home, places, refused: "a pod has it" };
  await put(world.store, world.keys.moves(ADDRESS), JSON.stringify(refused));
  await forgetNode(world, await planForgetting(world, TWO));
  expect(await isOnItsWayTo(world, ONE)).toBe(true);
  await world.move(ADDRESS, ONE);
  expect(world.holders(ADDRESS).routed).toEqual([ONE]);
  expect(one?.pool().ips).toContain(ADDRESS);
  expect(one?.ledger.lease(ADDRESS)).toMatchObject({ state: "leased", mac: GUEST });
});

test("an address that its guest gave back elsewhere is free when it comes home", async () => {
  await using world = await begin();
  await world.move(ADDRESS, TWO);
  ledgerOf(world, TWO)?.apply([deleteLease(ADDRESS)]);
  await world.move(ADDRESS, ONE);
  expect(ledgerOf(world, ONE)?.lease(ADDRESS)).toBeUndefined();
});

test("a dead node loses nothing while another machine takes its whole place", async () => {
  await using world = await begin();
  await world.nodes[0]?.kill();
  await world.nodes[0]?.joined.session.close();
  const saga = { ...newStep("taking"), epoch: 1, fence: 0, machine: {}, heir: "node-9" };
  await put(world.store, world.keys.reclaim(ONE), JSON.stringify(saga));
  await expect(world.move(ADDRESS, TWO)).rejects.toMatchObject({ code: "not-ready" });
  await put(world.store, world.keys.reclaim(ONE), JSON.stringify({ ...saga, heir: "" }));
  await world.move(ADDRESS, TWO);
  expect(world.holders(ADDRESS).routed).toEqual([TWO]);
});

test("a node that is being set up anew stays a member, and goes on with its moves after that", async () => {
  await using world = await begin();
  const [one] = world.nodes;
  one?.lockPool(true);
  const moving = world.move(ADDRESS, TWO);
  await waitFor(() => isOnItsWayTo(world, TWO), { what: "the move to begin" });
  await one?.lookTwice();
  expect(world.holders(ADDRESS)).toEqual(at(ONE));
  one?.lockPool(false);
  await moving;
  expectGuestOn(world, TWO);
});

describe("after a restore", () => {
  const restart = async (world: MovingWorld, index: number, pool?: PoolFile) => {
    await world.nodes[index]?.kill();
    await world.nodes[index]?.start(pool);
  };
  const singleOf = async ({ store, keys }: MovingWorld) =>
    (await store.get([keys.single(ADDRESS)]))[0]?.value;

  test("an old copy of a node's disk takes nothing that has gone home since", async () => {
    await using world = await begin();
    await world.move(ADDRESS, TWO);
    const old = world.nodes[1]?.pool();
    await world.move(ADDRESS, ONE);
    await restart(world, 1, old);
    await waitFor(() => world.nodes[1]?.pool().blocks.length === 0, { what: "it to be let go" });
    await restart(world, 0);
    expectGuestOn(world, ONE);
    expect(await singleOf(world)).toBeUndefined();
  });

  test("an old copy of the store costs nobody an address that has come since, or has come home", async () => {
    await using world = await begin();
    await world.move(ADDRESS, TWO);
    const there = await singleOf(world);
    // The same copy is put back twice.
    for (let time = 0; time < 2; time++) {
      const changes = [{ key: world.keys.single(ADDRESS) }];
      await surely(world.store, { id: `copy ${time}`, conditions: [], changes });
      // Nor does a cloud that cannot be asked at first.
      world.fake.faults.plan({ call: "instances.get", nth: 1, kind: "denied" });
      await restart(world, 1);
      await waitFor(async () => (await singleOf(world)) === there, { what: "it to be claimed" });
      expectGuestOn(world, TWO);
    }
    await world.move(ADDRESS, ONE);
    await put(world.store, world.keys.single(ADDRESS), there);
    await restart(world, 0);
    await waitFor(async () => (await singleOf(world)) === undefined, { what: "it to be claimed" });
    expectGuestOn(world, ONE);
  });
});
