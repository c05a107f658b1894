// A move in a cloud ends, whatever its record lacks and whatever the cloud does.

import { expect, test } from "vitest";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { put } from "#test/kit/central-client.ts";
import { ADDRESS, ONE, TWO, begin, expectGuestOn, leaveOnItsWay } from "#test/kit/moving-guest.ts";
import type { MovingWorld } from "#test/kit/moving-world.ts";

/** Ends a command that would otherwise ask the cloud for ever. */
function counted(give: CloudHands["give"], { hands }: MovingWorld): CloudHands {
  let calls = 0;
  return {
    ...hands,
    give: (...args) => (++calls > 50 ? Promise.reject(new Error("endless")) : give(...args)),
  };
}

/** As if the target's machine had been unknown when the move began. */
async function leaveWithoutTarget(world: MovingWorld): Promise<void> {
  await leaveOnItsWay(world, TWO);
  const key = world.keys.moves(ADDRESS);
  const move = JSON.parse((await world.store.get([key]))[0]!.value);
  await put(world.store, key, JSON.stringify({ ...move, places: move.places.slice(0, 1) }));
}

test("a move whose record lacks the target's machine arrives", async () => {
  await using world = await begin();
  await leaveWithoutTarget(world);
  await world.move(
    ADDRESS,
    TWO,
    counted((...args) => world.hands.give(...args), world),
  );
  expectGuestOn(world, TWO);
});

test("such a move can be undone after the cloud has attached the address", async () => {
  await using world = await begin();
  await leaveWithoutTarget(world);
  const dies: CloudHands["give"] = async (...args) => {
    await world.hands.give(...args);
    throw new Error("the command dies");
  };
  await expect(world.move(ADDRESS, TWO, counted(dies, world))).rejects.toThrow("dies");
  await world.move(ADDRESS, ONE);
  expectGuestOn(world, ONE);
});

test("a cloud that never keeps the address ends the command, and the next one goes on", async () => {
  await using world = await begin();
  const forgetful = counted(async () => undefined, world);
  await expect(world.move(ADDRESS, TWO, forgetful)).rejects.toMatchObject({
    code: "cloud-conflict",
  });
  await world.move(ADDRESS, TWO);
  expectGuestOn(world, TWO);
});
