// A command stood still, or is gone: what it began hurts nobody, and somebody can go on with it.

import { describe, expect, test } from "vitest";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { findAddresses } from "#cluster/moves/find-holders.ts";
import { moveAddress } from "#cluster/moves/make-move.ts";
import { MINUTE } from "#core/time.ts";
import { put } from "#test/kit/central-client.ts";
import {
  ADDRESS,
  GUEST,
  ONE,
  TWO,
  at,
  begin,
  expectGuestOn,
  isOnItsWayTo,
  lead,
  leaveOnItsWay,
  strand,
} from "#test/kit/moving-guest.ts";
import type { MovingWorld } from "#test/kit/moving-world.ts";
import { LOOK_MS } from "#test/kit/moving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

/** Between its question and the change, another command has brought the address to the new node, and home again. */
async function stoodStill(world: MovingWorld, after: "look" | "take") {
  let isOver = false;
  let taken = 0;
  const meanwhile = async (): Promise<void> => {
    if (isOver) return;
    isOver = true;
    await world.move(ADDRESS, TWO);
    await world.move(ADDRESS, ONE);
  };
  const hands: CloudHands = {
    ...world.hands,
    async look(about, signal) {
      const said = await world.hands.look(about, signal);
      const [move] = await world.store.get([world.keys.moves(ADDRESS)]);
      if (after === "look" && move?.value.includes('"moving"') === true) await meanwhile();
      return said;
    },
    async take(about, signal) {
      taken++;
      await meanwhile();
      await world.hands.take(about, signal);
    },
  };
  await expect(world.move(ADDRESS, TWO, hands)).rejects.toMatchObject({ code: "stale-call" });
  expectGuestOn(world, ONE);
  return taken;
}

test("a command that stood still takes nothing from a machine to which the address has come home", async () => {
  await using world = await begin();
  expect(await stoodStill(world, "look")).toBe(0);
});

test("one that stood still in the cloud gives back what it took", async () => {
  await using world = await begin();
  expect(await stoodStill(world, "take")).toBe(1);
});

describe("while its node lets go of an address", () => {
  /** Its pool.json lacks it already, and it serves it still. */
  async function beginLeaving() {
    const world = await begin();
    const [one] = world.nodes;
    one?.fallBehind(true);
    one?.justLeft.add(GUEST);
    const stop = new AbortController();
    const { hands } = world;
    const [now, began] = [() => performance.now(), () => undefined];
    const going = moveAddress(
      { central: world, hands, now, period: LOOK_MS, began, signal: stop.signal },
      { ip: ADDRESS, to: TWO, follows: GUEST },
    );
    const isLeaving = () => !one?.pool().ips?.includes(ADDRESS);
    await waitFor(isLeaving, { what: "it to be let go" });
    return { world, one, going, stop };
  }

  test("it can be called home", async () => {
    const { world, one, going, stop } = await beginLeaving();
    await using _world = world;
    stop.abort();
    await expect(going).rejects.toThrow();
    const homeward = world.move(ADDRESS, ONE);
    await waitFor(async () => !(await isOnItsWayTo(world, TWO)), { what: "it to be called home" });
    await one?.lookTwice();
    one?.fallBehind(false);
    await homeward;
    expectGuestOn(world, ONE);
  });

  test("a guest that comes back does not stop it", async () => {
    const { world, one, going } = await beginLeaving();
    await using _world = world;
    one?.guests.add(GUEST);
    await one?.lookTwice();
    one?.fallBehind(false);
    await going;
    expectGuestOn(world, TWO);
  });
});

test("a node that lets nothing go for two minutes keeps it, also when it could later", async () => {
  await using world = await begin();
  const [one] = world.nodes;
  one?.lockPool(true);
  let minutes = 0;
  const now = () => minutes++ * MINUTE;
  await expect(world.move(ADDRESS, TWO, world.hands, { now })).rejects.toMatchObject({
    code: "not-ready",
    message: expect.stringContaining("did not release"),
  });
  // A look that began before the move was given up would still release the address.
  await one?.lookTwice();
  one?.lockPool(false);
  const moves = async () => (await world.store.get([world.keys.moves(ADDRESS)]))[0];
  await waitFor(async () => (await moves()) === undefined, { what: "the move to end" });
  expectGuestOn(world, ONE);
});

test("the guest is known by its MAC on the way, so that the same command goes on", async () => {
  await using world = await begin();
  await strand(world);
  expect(await findAddresses(world, GUEST)).toEqual([{ ip: ADDRESS }]);
});

test("an address that the cloud has lost comes back where it is", async () => {
  await using world = await begin();
  const [one] = world.nodes;
  const machine = one?.machine ?? {};
  const place = { node: ONE, machine, eniIDs: [], blocks: [`${ADDRESS}/32`] };
  await world.hands.take(place, new AbortController().signal);
  await world.move(ADDRESS, ONE);
  expect(world.holders(ADDRESS)).toEqual(at(ONE));
});

describe("where a reclaimer leads", () => {
  const isOver = async ({ store, keys }: MovingWorld) =>
    (await store.get([keys.moves(ADDRESS)]))[0] === undefined;

  test("it goes on with what was left on its way", async () => {
    await using world = await begin();
    await leaveOnItsWay(world, TWO);
    await using _leader = lead(world);
    await waitFor(() => isOver(world), { what: "it to arrive" });
    expectGuestOn(world, TWO);
  });

  test("a move that a store remembers wrongly takes the address from nobody", async () => {
    await using world = await begin();
    await leaveOnItsWay(world, TWO);
    const [old] = await world.store.get([world.keys.moves(ADDRESS)]);
    await world.move(ADDRESS, ONE);
    await put(world.store, world.keys.moves(ADDRESS), old?.value);
    await using _leader = lead(world);
    await waitFor(() => isOver(world), { what: "it to end" });
    expectGuestOn(world, ONE);
  });
});

test("a cloud that never keeps an address on its machine is told three times, and the command says so", async () => {
  await using world = await begin();
  let told = 0;
  const hands: CloudHands = {
    ...world.hands,
    look: async () => ({ state: "running", holds: [] }),
    give: async () => void told++,
  };
  await expect(world.move(ADDRESS, ONE, hands)).rejects.toMatchObject({ code: "cloud-conflict" });
  expect(told).toBe(3);
});
