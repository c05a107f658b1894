// One address goes to another node: whoever has it keeps it for the time that was left, and nobody else ever has it.

import { describe, expect, test } from "vitest";
import { putLease, putReservation } from "#core/ledger/record.ts";
import { readNode } from "#cluster/records.ts";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import {
  ADDRESS,
  GUEST,
  ONE,
  THREE,
  TWO,
  UNTIL,
  at,
  begin,
  expectGuestOn,
  ledgerOf,
  strand,
} from "#test/kit/moving-guest.ts";
import { type MovingWorld, movingWorld } from "#test/kit/moving-world.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { leaseAt, restingAt } from "#test/stores/lease-at.ts";

test("it goes with its guest's lease, on to a third node, and home", async () => {
  await using world = await begin();
  await world.move(ADDRESS, TWO);
  expectGuestOn(world, TWO);
  expect(world.nodes[1]?.pool().blocks).toEqual([
    { subnet: "10.1.1.0/24", gateway: "10.1.1.1", ips: [ADDRESS] },
  ]);
  await world.move(ADDRESS, THREE);
  expectGuestOn(world, THREE);
  expect(world.nodes[1]?.pool().blocks).toEqual([]);
  await world.move(ADDRESS, ONE);
  expectGuestOn(world, ONE);
  expect(world.nodes[0]?.pool().blocks).toEqual([]);
  const [single] = await world.store.get([world.keys.single(ADDRESS)]);
  expect(single).toBeUndefined();
  expect(world.fake.audit()).toMatchObject({ overlapping: [], foreignLost: [], reordered: [] });
});

test("where it is it stays", async () => {
  await using world = await begin();
  await world.move(ADDRESS, ONE);
  expectGuestOn(world, ONE);
  expect(world.fake.log.mutating).toHaveLength(world.nodes.length);
});

test("an address that is kept for a pod's name is kept for it there", async () => {
  await using world = await movingWorld();
  const resting = restingAt(ADDRESS, { sticky: "web-0", until: UNTIL });
  ledgerOf(world, ONE)?.apply([putLease(resting)]);
  await world.move(ADDRESS, TWO);
  expect(ledgerOf(world, TWO)?.stickyFor("web-0")).toMatchObject([{ ip: ADDRESS }]);
});

/** Ends the command before or after the call of that number to the cloud, or that changes the store. */
function mortal(world: MovingWorld, number: number, when: "before" | "after") {
  let calls = 0;
  const dying = <Target extends object>(target: Target): Target =>
    new Proxy(target, {
      get(_, name) {
        const method: unknown = Reflect.get(target, name);
        if (typeof method !== "function") return method;
        if (name === "get") return method.bind(target);
        return async (...words: unknown[]) => {
          calls++;
          if (calls > number || (calls === number && when === "before")) throw new Error("killed");
          const answer: unknown = await Reflect.apply(method, target, words);
          if (calls >= number) throw new Error("killed");
          return answer;
        };
      },
    });
  const central = { ...world, store: dying(world.store) };
  return { central, hands: dying(world.hands), calls: () => calls };
}

describe.each(["before", "after"] as const)("killed %s", (when) => {
  test("any call, it is made again and comes to its end; the address is never at two nodes", async () => {
    await using world = await begin();
    const seen = new Set<string>();
    const watch = setInterval(() => {
      const { served, routed } = world.holders(ADDRESS);
      if (served.length > 1 || routed.length > 1) seen.add(`${served.join()} ${routed.join()}`);
    }, 1);
    let isOver = false;
    let [from, to] = [ONE, TWO];
    let numbers = 0;
    for (let number = 1; !isOver; number++) {
      numbers = number;
      const { central, hands } = mortal(world, number, when);
      await world
        .move(ADDRESS, to, hands, { central })
        .then(() => (isOver = true))
        .catch((thrown: Error) => expect(thrown.message).toBe("killed"));
      if (isOver) break;
      for (const node of world.nodes) {
        await node.kill();
        await node.start();
      }
      await world.move(ADDRESS, to);
      expectGuestOn(world, to);
      [from, to] = [to, from];
    }
    clearInterval(watch);
    expect(numbers).toBeGreaterThan(10);
    expect([...seen]).toEqual([]);
    expect(world.fake.audit()).toMatchObject({ overlapping: [], foreignLost: [], reordered: [] });
  });
});

describe("is refused, and nothing changes:", () => {
  const refused = async (world: MovingWorld, to: string, code: string, hands?: CloudHands) => {
    await expect(world.move(ADDRESS, to, hands)).rejects.toMatchObject({ code });
    expect(world.holders(ADDRESS)).toEqual(at(ONE));
    expect(await world.store.get([world.keys.moves(ADDRESS)])).toEqual([undefined]);
  };
  test("a pod has it", async () => {
    await using world = await movingWorld();
    ledgerOf(world, ONE)?.apply([putLease(leaseAt(ADDRESS))]);
    await refused(world, TWO, "address-unavailable");
  });
  test("it is reserved for a VM that has no lease to take along", async () => {
    await using world = await movingWorld();
    ledgerOf(world, ONE)?.apply([
      putReservation({ ip: ADDRESS, holder: { kind: "vm", name: "db" } }),
    ]);
    await refused(world, TWO, "address-unavailable");
  });
  test("it is in quarantine, since its guest found it in use", async () => {
    await using world = await begin();
    const guest = { kind: "guest", mac: GUEST } as const;
    const declined = restingAt(ADDRESS, { state: "quarantined", owner: guest, until: UNTIL });
    ledgerOf(world, ONE)?.apply([putLease(declined)]);
    await refused(world, TWO, "address-unavailable");
  });
  test("nobody knows the node, or hears of it, or it is drained, or its interface is full", async () => {
    await using world = await begin();
    await refused(world, "node-9", "unknown-lease");
    await world.nodes[1]?.joined.session.close();
    await refused(world, TWO, "not-ready");
    const key = world.keys.nodes(THREE);
    const [entry] = await world.store.get([key]);
    const read = readNode(entry?.value ?? "");
    const put = (value: string) =>
      world.store.transaction({ id: value, conditions: [], changes: [{ key, value }] });
    await put(JSON.stringify({ ...("value" in read && read.value), drain: true }));
    await refused(world, THREE, "not-ready");
    await put(entry?.value ?? "");
    const full = { ...world.hands, look: async () => ({ state: "running", holds: [], room: 0 }) };
    await refused(world, THREE, "cloud-limit", full as CloudHands);
  });
  test("nobody hears of the node that has it", async () => {
    await using world = await begin();
    await world.nodes[0]?.joined.session.close();
    await refused(world, TWO, "not-ready");
  });
});

test("on its way to a node that lives it goes to no other, but home", async () => {
  await using world = await begin();
  await strand(world);
  await expect(world.move(ADDRESS, THREE)).rejects.toMatchObject({ code: "object-in-use" });
  await world.move(ADDRESS, ONE);
  expectGuestOn(world, ONE);
});

test("it goes elsewhere when the node that was to have it dies", async () => {
  await using world = await begin();
  await strand(world);
  await world.nodes[1]?.joined.session.close();
  await world.move(ADDRESS, THREE);
  expectGuestOn(world, THREE);
});

test("a node that is killed after each thing that it does goes on from there", async () => {
  await using world = await begin();
  let [from, to] = [ONE, TWO];
  for (let effects = 1; effects <= 8; effects++) {
    world.strikeAfter(effects);
    await world.move(ADDRESS, to);
    expectGuestOn(world, to);
    [from, to] = [to, from];
  }
  expect(world.strikes()).toBeGreaterThan(5);
});

test("an old copy of a node's pool.json brings nothing back that has moved away", async () => {
  await using world = await begin();
  const [one] = world.nodes;
  const before = one?.pool();
  await world.move(ADDRESS, TWO);
  await one?.kill();
  await one?.start(before);
  await waitFor(() => world.holders(ADDRESS).served.join() === TWO, { what: "it to be let go" });
});

test.each([0, 30, 60])(
  "nobody reaches it for little longer than the cloud keeps a freed range back: %i s",
  async (transferSeconds) => {
    await using world = await movingWorld(2, { transferSeconds });
    const { clock } = world.fake.state;
    const times: number[] = [];
    world.fake.changes.onChange(({ kind }) => {
      if (kind === "aliases") times.push(clock.now());
    });
    await world.move(ADDRESS, TWO);
    const [gone = 0, there = 0] = times;
    expect((there - gone) / 1_000).toBeLessThan(transferSeconds + 30);
  },
);
