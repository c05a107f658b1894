// An address follows its VM only after the old node has checked the claim, and no other VM waits.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { putReservation } from "#core/ledger/record.ts";
import { isOfPool } from "#core/space/pool.ts";
import { HOUR, SECOND } from "#core/time.ts";
import { listDepartures } from "#broker/moves/departures.ts";
import { addressFetcher } from "#broker/moves/fetch-address.ts";
import { type FollowOptions, createFollower } from "#broker/moves/follow-guests.ts";
import { createPublisher } from "#broker/cluster/publisher.ts";
import type { Keeper } from "#broker/keeper.ts";
import { poolOf } from "#broker/setup/node-pool.ts";
import { moveAddress } from "#cluster/moves/make-move.ts";
import { seeAddress } from "#cluster/moves/move-view.ts";
import { moveBetween } from "#cluster/moves/new-move.ts";
import { settle } from "#cluster/settle.ts";
import { mac } from "#test/core/lease-fixtures.ts";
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
} from "#test/kit/moving-guest.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const SPARE = ip("10.1.1.3");

/** The store lists GUEST as a VM that has left node 1. The follower is node 2's. */
async function start(more: Partial<FollowOptions> = {}) {
  const world = await begin();
  const [one, two] = [world.nodes[0]!, world.nodes[1]!];
  const failures: string[] = [];
  const follower = createFollower({
    follows: true,
    fetch: addressFetcher({
      node: TWO,
      isCloud: true,
      joined: () => ({ central: world, ended: new AbortController().signal }),
      openHands: () => ({ ...world.hands, [Symbol.dispose]: () => undefined }),
      // The old node's time limit never passes.
      now: () => 0,
    }),
    isOwn: (address) => isOfPool(poolOf(two.pool()), address),
    hasAddress: () => false,
    isNewcomer: () => true,
    reservedFor: (name) => (name === "db" ? SPARE : undefined),
    comingFor: () => undefined,
    now: () => 0,
    failed: (_vm, _ip, { message }) => void failures.push(message),
    ...more,
  });
  follower.take([new Map([[GUEST, ADDRESS]])]);
  return { ...world, one, two, follower, failures };
}

test("a VM that has just left gets its address where it is now, and nothing before", async () => {
  await using world = await start();
  world.one.justLeft.add(GUEST);
  const fetching = world.follower.bring({ mac: GUEST });
  expect(world.follower.awaits(GUEST)).toBe(true);
  await fetching;
  await waitFor(() => !world.follower.awaits(GUEST), { what: "the move to end" });
  expectGuestOn(world, TWO);
});

test.each([
  ["still runs", "is still there", true],
  ["stopped long ago", "has not just left", false],
])("the MAC of a VM that %s takes nothing", async (_, reason, runs) => {
  await using world = await start();
  if (runs) for (const macs of [world.one.guests, world.one.justLeft]) macs.add(GUEST);
  await world.follower.bring({ mac: GUEST });
  await expect.poll(() => world.failures).toEqual([expect.stringContaining(reason)]);
  expect(world.follower.bring({ mac: GUEST })).toBeUndefined();
  expectGuestOn(world, ONE);
});

test("news of a refusal ends the wait between two looks", async () => {
  await using world = await start();
  world.one.guests.add(GUEST);
  let news = new AbortController();
  const moving = moveAddress(
    {
      central: world,
      hands: world.hands,
      signal: new AbortController().signal,
      now: () => 0,
      period: HOUR,
      news: () => (news = new AbortController()).signal,
      began: () => undefined,
    },
    { ip: ADDRESS, to: TWO, follows: GUEST },
  );
  await waitFor(async () => Boolean((await seeAddress(world, ADDRESS, TWO)).move?.refused), {
    what: "the refusal",
  });
  news.abort();
  await expect(moving).rejects.toThrow("is still there");
});

test.each(["after", "during"])("a departure %s a refused try is followed at once", async (when) => {
  const answers: ((error: BrokerError) => void)[] = [];
  // The clock stands still, so no wait between two tries ever ends.
  await using world = await start({ fetch: () => new Promise((resolve) => answers.push(resolve)) });
  const stop = new AbortController();
  const running = world.follower.run(stop.signal);
  const leave = () => world.follower.take([new Map([[GUEST, ADDRESS]])]);
  await expect.poll(() => answers.length).toBe(1);
  if (when === "during") leave();
  answers[0]!(new BrokerError("address-unavailable", "it is still there"));
  await expect.poll(() => world.failures.length).toBe(1);
  if (when === "after") leave();
  await expect.poll(() => answers.length).toBe(2);
  stop.abort();
  await running;
});

test.each([TWO, THREE])("a refusal that nobody has read does not stop a move to %s", async (to) => {
  await using world = await start();
  const seen = await seeAddress(world, ADDRESS, TWO);
  const move = { ...moveBetween(seen, seen.from!, seen.to!), refused: "it is still there" };
  await put(world.store, world.keys.moves(ADDRESS), JSON.stringify(move));
  await world.move(ADDRESS, to);
  expectGuestOn(world, to);
});

test("the old node removes a refusal that nobody has read for ten minutes", async () => {
  await using world = await start();
  const seen = await seeAddress(world, ADDRESS, TWO);
  const since = new Date(Date.now() - HOUR).toISOString();
  const move = { ...moveBetween(seen, seen.from!, seen.to!), refused: "it is still there", since };
  const key = world.keys.moves(ADDRESS);
  await put(world.store, key, JSON.stringify(move));
  await expect.poll(() => world.store.get([key])).toEqual([undefined]);
  expectGuestOn(world, ONE);
});

test("the node of a block does not give away an address whose key the store has lost", async () => {
  await using world = await start();
  await world.move(ADDRESS, THREE);
  await world.nodes[2]!.kill();
  await settle(world.store, [], [{ key: world.keys.single(ADDRESS) }]);
  await world.follower.bring({ mac: GUEST });
  await expect.poll(() => world.failures).toEqual([expect.stringContaining("has lost where")]);
  expectGuestOn(world, THREE);
});

test("no VM waits without a departure or a reserved name, and a VM's further MAC takes nothing", async () => {
  const fetch = () => expect.unreachable("a question to the store");
  await using world = await start({ fetch, isNewcomer: () => false });
  expect(world.follower.bring({ mac: mac(9), name: "web" })).toBeUndefined();
  await world.follower.bring({ mac: GUEST });
  expect(world.follower.awaits(GUEST)).toBe(false);
});

test("an address that was left on its way goes on when its VM asks", async () => {
  await using world = await start({ comingFor: () => ADDRESS });
  world.follower.take([]);
  await leaveOnItsWay(world, TWO);
  await world.follower.bring({ mac: GUEST });
  await waitFor(() => !world.follower.awaits(GUEST), { what: "the move to end" });
  expectGuestOn(world, TWO);
});

test.each([
  ["of the cluster", true, "", undefined],
  ["of one node", false, "", "it is reserved for VM db"],
  ["on a silent node", true, "silent", "is silent"],
  ["on an earlier release", true, "earlier", "earlier release"],
])("a reservation %s", async (_, cluster, state, reason) => {
  await using world = await start({ follows: false });
  const { one, two } = world;
  const holder = { kind: "vm", name: "db" } as const;
  one.ledger.apply([putReservation({ ip: SPARE, holder, ...(cluster && { cluster }) })]);
  if (state !== "") await one.kill();
  if (state === "silent") await one.joined.session.close();
  if (state === "earlier")
    await put(world.store, world.keys.sessions(ONE), '{"instance":"","bootId":""}');
  await world.follower.bring({ mac: mac(7), name: "db" });
  await waitFor(() => !world.follower.awaits(mac(7)), { what: "the move to end" });
  expect(world.failures).toEqual(reason === undefined ? [] : [expect.stringContaining(reason)]);
  expect(world.holders(SPARE)).toEqual(at(reason === undefined ? TWO : ONE));
  const holders = () => [one, two].filter(({ ledger }) => ledger.reservations.at(SPARE));
  await expect
    .poll(() => holders().map(({ name }) => name))
    .toEqual([reason === undefined ? TWO : ONE]);
});

test("a VM has just left for 30 s after the store was told, and not once it is back", async () => {
  await using world = await begin();
  const { joined: member } = world.nodes[0]!;
  const signal = new AbortController().signal;
  const joined = { central: world, member, ended: signal };
  let [isPresent, now] = [true, 0];
  let publisher: Keeper;
  const startList = () =>
    listDepartures({
      node: ONE,
      storeLink: { publish: (keys) => (publisher = createPublisher(keys, () => joined)) },
      isPresent: () => isPresent,
      addressOf: () => ADDRESS,
      now: () => now,
    });
  let list = startList();
  const listed = async (present: boolean) => {
    isPresent = present;
    list.note(GUEST);
    await publisher.begin(signal);
    const [entry] = await world.store.get([world.keys.departures(ONE)]);
    return [list.hasJustLeft(GUEST), entry?.value.includes(GUEST) ?? false];
  };
  expect(await listed(true)).toEqual([false, false]);
  expect(await listed(false)).toEqual([true, true]);
  expect(await listed(true)).toEqual([false, false]);
  await listed(false);
  // Another address of a slow evacuation leaves.
  now += 29 * SECOND;
  list.extend();
  now += 29 * SECOND;
  expect(await listed(false)).toEqual([true, true]);
  // The broker stops and starts again.
  list = startList();
  await listed(false);
  now += 29 * SECOND;
  expect(await listed(false)).toEqual([true, true]);
  now += SECOND;
  expect(await listed(false)).toEqual([false, false]);
});
