// The store is restored to the middle of a move, while the node that has the address by now is down.

import { writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { lastStep, requireChecked, skipCheck } from "#cluster/moves/rollback.ts";
import { pauseReclaim, resumeReclaim } from "#cluster/reclaim/pause.ts";
import { settle } from "#cluster/settle.ts";
import type { KeyChange } from "#cluster/store.ts";
import { readEstate } from "#cluster/takeover/estate.ts";
import { watchRollback } from "#broker/moves/notice-rollback.ts";
import { nothingSeen, readSeenStore, writeSeenStore } from "#broker/moves/seen-store.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { put } from "#test/kit/central-client.ts";
import {
  ADDRESS,
  GUEST,
  ONE,
  THREE,
  TWO,
  at,
  begin,
  expectGuestOn,
  leaveOnItsWay,
  strand,
} from "#test/kit/moving-guest.ts";
import type { MovingWorld } from "#test/kit/moving-world.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

/** Returns a function that puts the address's keys back, and deletes the named ones. */
async function backUp({ store, keys, nodes }: MovingWorld) {
  const names = [keys.moves(ADDRESS), keys.single(ADDRESS)];
  const entries = await store.get(names);
  return async (lost: readonly string[] = [], afterwards: readonly KeyChange[] = []) => {
    await nodes[1]!.lookTwice();
    for (const node of nodes) await node.kill();
    const kept = names.map((key, index) => ({ key, value: entries[index]!.value }));
    // This store cannot lower a revision, so the keys of the last move go.
    const gone = [keys.lastMove, ...[ONE, TWO, THREE].map(keys.lastMoveBy), ...lost];
    await settle(store, [], [...kept, ...gone.map((key) => ({ key }))]);
    if (afterwards.length > 0) await settle(store, [], afterwards);
    // Commands and registrations write this key before any node has looked.
    await put(store, keys.unusual);
    await nodes[1]!.start();
    await nodes[1]!.lookTwice();
  };
}

async function acceptedThenMovedOn(world: MovingWorld) {
  await strand(world);
  const { key, value } = (await world.store.get([world.keys.moves(ADDRESS)]))[0]!;
  await put(world.store, key, JSON.stringify({ ...JSON.parse(value), step: "accepting" }));
  const restore = await backUp(world);
  await world.nodes[1]!.start();
  await world.move(ADDRESS, TWO);
  await world.move(ADDRESS, THREE);
  return restore;
}

test("the address does not arrive a second time", async () => {
  await using world = await begin();
  const restore = await acceptedThenMovedOn(world);
  await restore();
  expect(world.holders(ADDRESS)).toEqual(at(THREE));
  // Its VM may take another address meanwhile, and a command names the cause.
  expect(world.nodes[1]!.awaits(GUEST)).toBe(false);
  const now = () => performance.now() * 10;
  await expect(world.move(ADDRESS, TWO, world.hands, { now })).rejects.toThrow("may serve");
  await settle(world.store, [], [{ key: world.keys.sessions(ONE) }]);
  await expect(readEstate(world, ONE, true)).rejects.toThrow(`${THREE} may serve addresses of`);

  for (const index of [0, 2]) await world.nodes[index]!.start();
  for (const node of world.nodes) await node.lookTwice();
  expectGuestOn(world, THREE);
  await expect(requireChecked(world, ADDRESS)).resolves.toBeUndefined();
});

test("a restored move does not get another target", async () => {
  await using world = await begin();
  const restore = await acceptedThenMovedOn(world);
  await restore();
  await world.nodes[0]!.start();
  await world.nodes[0]!.lookTwice();
  const record = async () => (await world.store.get([world.keys.moves(ADDRESS)]))[0]?.value;
  const before = await record();
  await expect(world.move(ADDRESS, ONE)).rejects.toThrow(`${THREE} may serve ${ADDRESS}`);
  expect(await record()).toBe(before);
  expect(world.holders(ADDRESS)).toEqual(at(THREE));
});

test("a restored move that may have arrived is not sent back, although every node has checked", async () => {
  await using world = await begin();
  const { store, keys } = world;
  await strand(world);
  const { key, value } = (await store.get([keys.moves(ADDRESS)]))[0]!;
  const accepting = JSON.stringify({ ...JSON.parse(value), step: "accepting" });
  await put(store, key, accepting);
  await put(store, keys.rollback, '{"nodes":[]}');
  for (const node of [ONE, TWO, THREE]) await put(store, `${keys.rollback}/${node}`, '{"lost":[]}');
  await expect(requireChecked(world, ADDRESS)).resolves.toBeUndefined();
  await expect(world.move(ADDRESS, ONE)).rejects.toThrow(TWO);
  expect((await store.get([key]))[0]?.value).toBe(accepting);
});

test("a new move by a node that saw none of the lost ones does not hide the loss", async () => {
  await using world = await begin();
  const restore = await acceptedThenMovedOn(world);
  await restore([], lastStep(world, "unaware", "unaware"));
  expect(world.holders(ADDRESS)).toEqual(at(THREE));
  await expect(requireChecked(world, ADDRESS)).rejects.toThrow(`may serve ${ADDRESS}`);
});

test("a node that the backup lacks is awaited too, until the operator excuses it", async () => {
  await using world = await begin();
  const restore = await acceptedThenMovedOn(world);
  await restore([world.keys.nodes(THREE)]);
  await world.nodes[0]!.start();
  await world.nodes[0]!.lookTwice();
  await world.nodes[1]!.lookTwice();
  expect(world.holders(ADDRESS)).toEqual(at(THREE));
  // The end of a pause is not that decision.
  await pauseReclaim(world, "restore");
  await resumeReclaim(world);
  await expect(requireChecked(world, ADDRESS)).rejects.toThrow(`${THREE} may serve ${ADDRESS}`);
  await expect(skipCheck(world, ONE)).rejects.toThrow(`nothing waits for a node ${ONE}`);
  await skipCheck(world, THREE);
  await expect(requireChecked(world, ADDRESS)).resolves.toBeUndefined();
});

test("the cloud does not take the address from a node that has not checked the store", async () => {
  await using world = await begin();
  await leaveOnItsWay(world, TWO);
  const restore = await backUp(world);
  await world.move(ADDRESS, TWO);
  await world.move(ADDRESS, ONE);
  await restore();
  await expect(world.move(ADDRESS, TWO)).rejects.toThrow(`${ONE} may serve ${ADDRESS}`);
  expectGuestOn(world, ONE);
});

test("a damaged file of seen moves is reported, and the check goes on", async () => {
  await using world = await begin();
  await using folder = await temporaryFolder();
  const path = `${folder.path}/seen-moves.json`;
  await writeFile(path, '{"cluster":');
  const troubles: string[] = [];
  const trouble = (thrown: unknown) => void troubles.push(String(thrown));
  const watch = watchRollback({ node: ONE, path, noticed: () => undefined, trouble });
  const { marker } = await watch.check({ central: world, member: world.nodes[0]!.joined });
  expect(marker).toBeUndefined();
  expect(troubles).toEqual([`Error: ${path} is damaged`]);
});

test("a node that stops at once keeps what it has just seen", async () => {
  await using folder = await temporaryFolder();
  const path = `${folder.path}/seen-moves.json`;
  const watch = watchRollback({ node: ONE, path, noticed: () => undefined, trouble: fail });
  const stop = new AbortController();
  const running = watch.run(stop.signal);
  const moved = { node: TWO, epoch: 1, prefix: parsePrefix(`${ADDRESS}/32`)!, revision: 7n };
  watch.noteBlocks("cluster", [moved]);
  stop.abort();
  await running;
  expect(readSeenStore(path, fail)).toMatchObject({ blocks: [moved], highest: 7n });
});

test("a node that stops just after it has marked a restore remembers its marker", async () => {
  await using world = await begin();
  await using folder = await temporaryFolder();
  const path = `${folder.path}/seen-moves.json`;
  const member = world.nodes[0]!.joined;
  await writeSeenStore(path, { ...nothingSeen(member.cluster, TWO), revision: 1_000_000n });
  const stop = new AbortController();
  const watch = watchRollback({ node: ONE, path, noticed: () => stop.abort(), trouble: fail });
  await Promise.all([watch.run(stop.signal), watch.check({ central: world, member })]);
  const [step] = await world.store.get([world.keys.lastMoveBy(ONE)]);
  expect(readSeenStore(path, fail)).toMatchObject({ by: ONE, revision: step!.revision });
});

function fail(thrown: unknown): never {
  throw thrown;
}
