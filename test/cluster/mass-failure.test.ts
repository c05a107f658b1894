// Many nodes that fall silent together: nothing is taken from anybody until they are back, or a person says that they are dead.

import { expect, test as plain } from "vitest";
import { pauseReclaim, resumeReclaim } from "#cluster/reclaim/pause.ts";
import { readReclaim } from "#cluster/reclaim/reclaim-view.ts";
import { joinAs } from "#test/kit/join-as.ts";
import { type ReclaimWorld, reclaimWorld } from "#test/kit/reclaim-world.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const test = plain.concurrent;
const DEAD = 10;

async function massFailure(): Promise<ReclaimWorld> {
  const world = await reclaimWorld();
  for (let number = 1; number <= 4; number++) await joinAs(world, { node: `alive-${number}` });
  for (let number = 1; number <= DEAD; number++) await world.die(`dead-${number}`);
  return world;
}
const suspended = (world: ReclaimWorld) =>
  waitFor(async () => (await readReclaim(world)).brake.suspended || undefined, {
    what: "the brake",
  });
const areFree = (world: ReclaimWorld, nodes: number) =>
  waitFor(async () => (await readReclaim(world)).nodes.size === nodes, {
    what: `${nodes} nodes to be left`,
  });

test("it holds over a change of the leader; once a person resumes it, all come free", async () => {
  await using world = await massFailure();
  const first = world.reclaimer("one");
  expect(await suspended(world)).toBe(`${DEAD} of 14 nodes fell silent together`);
  await first[Symbol.asyncDispose]();
  await using second = world.reclaimer("two");
  await waitFor(() => second.told.filter(({ event }) => event === "node.missing").length === DEAD, {
    what: "a second leader that sees them all",
  });
  expect([...first.steps(), ...second.steps(), ...world.taken]).toEqual([]);
  await resumeReclaim(world);
  await areFree(world, 4);
  expect(world.taken).toHaveLength(DEAD);
});

test("it goes on by itself when the nodes are back", async () => {
  await using world = await massFailure();
  await using reclaimer = world.reclaimer("one");
  await suspended(world);
  // They were only cut off.
  for (const { name, record } of (await readReclaim(world)).nodes.values())
    if (name.startsWith("dead") && name !== `dead-${DEAD}`)
      await joinAs(world, { node: name, identity: record });
  await waitFor(() => reclaimer.told.some(({ event }) => event === "reclaim.resumed"), {
    what: "the end of the brake",
  });
  await areFree(world, 4 + DEAD - 1);
  expect(world.taken).toEqual([`alias of dead-${DEAD}`]);
});

test("what a person has paused stays so until a person resumes it", async () => {
  await using world = await reclaimWorld();
  for (let number = 1; number <= 4; number++) await joinAs(world, { node: `alive-${number}` });
  await pauseReclaim(world, "maintenance");
  await world.die("dead");
  await using reclaimer = world.reclaimer("one");
  await waitFor(() => reclaimer.told.length > 0, { what: "a word of the dead node" });
  expect(reclaimer.told).toEqual([{ event: "node.missing", node: "dead" }]);
  await resumeReclaim(world);
  await areFree(world, 4);
});
