// A node's growth as a whole, look by look: what it asks the cloud for, how often, and when it stops.

import { expect, test as plain } from "vitest";
import { poolOf } from "#broker/setup/node-pool.ts";
import { blockSupply } from "#broker/addresses/block-supply.ts";
import { poolSize } from "#core/space/pool.ts";
import { createGrower } from "#broker/addresses/grower.ts";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { nextFree } from "#core/space/pool.ts";
import { Space } from "#core/space/space.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import { NODE } from "#test/provision/gke/node.ts";
import { type GrowingNode, growingNodes } from "#test/kit/growing-node.ts";
import { holdingsOf } from "#state/pool-holdings.ts";

const test = plain.concurrent;
const { signal } = new AbortController();

interface Circumstances {
  /** Of its membership. */
  readonly ended?: AbortSignal;
  readonly give?: CloudHands["give"];
  readonly probes?: () => number;
}

/** The grower of a node on whose clock a look follows the other. */
async function growerOn(
  node: GrowingNode,
  { ended = signal, probes = () => 0, ...instead }: Circumstances = {},
) {
  const { central, member, owner, hands } = await node.start();
  const space = new Space();
  const given = {
    get pool() {
      return poolOf(node.cloud.pool ?? expect.unreachable());
    },
    space,
  };
  let now = 0;
  let held: readonly Prefix[] = [];
  const events: string[] = [];
  const troubles: (string | undefined)[] = [];
  const supply = blockSupply({
    node: NODE,
    joined: { central, member: { ...member, cluster: "", singles: [] }, ended },
    given,
    owner,
    holdings: () => holdingsOf(node.cloud.pool!),
    certain: new Set(),
  });
  const fill = () => expect.unreachable("this cloud knows no interfaces");
  const grower = createGrower({
    available: () =>
      given.pool.sets
        .flat()
        .reduce(
          (sum, range) =>
            sum + Number(poolSize([range]) - space.countTaken(4, range.first, range.last)),
          probes(),
        ),
    isIdle: () => false,
    supply: () => supply,
    openHands: () => ({ ...hands, ...instead, fill, [Symbol.dispose]: () => undefined }),
    warm: () => 6,
    closed: () => undefined,
    now: () => now,
    tell: ({ event }) => events.push(event),
    trouble: (error) => troubles.push(error?.code),
  });
  return {
    troubles,
    events,
    /** So many pods are there by then, as far as there are addresses. */
    look: async (after: number, pods = Infinity) => {
      now += after;
      for (const prefix of held) space.release(prefix);
      held = [];
      const ranges = given.pool.sets.flat();
      while (held.length < pods) {
        const next = nextFree(ranges, 32, undefined, space);
        if (next === undefined) break;
        space.take(next);
        held = [...held, next];
      }
      if (held.length < pods) grower.exhausted();
      await grower.begin(signal);
    },
  };
}

test("a full node has every alias range that its interface takes, and asks for more less and less often", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  const aliasesPerInterface = node.cloud.aliases().length + 6;
  node.cloud.fake.change({ kind: "set-options", options: { aliasesPerInterface } });
  const { look, troubles } = await growerOn(node);
  for (let looks = 0; looks < 20; looks++) await look(5 * MINUTE);
  expect((await node.blocks()).open).toHaveLength(6);
  const before = troubles.length;
  for (let time = 0; time < 20 * MINUTE; time += 5 * SECOND) await look(5 * SECOND);
  expect(troubles.slice(before)).toEqual(Array(4).fill("cloud-limit"));
});

test("pods that come and go every quarter of an hour cost one change in the cloud", async () => {
  await using world = await growingNodes();
  const { look, events } = await growerOn(world.nodes[0]);
  for (let hour = 0; hour < 4; hour++)
    for (const pods of [20, 20, 0, 0]) await look(4 * MINUTE, pods);
  expect(events).toEqual(["pool.grown"]);
  for (let looks = 0; looks < 3; looks++) await look(8 * MINUTE, 0);
  expect(events).toEqual(["pool.grown", "pool.shrunk"]);
});

test("addresses that probes hold cause no growth", async () => {
  await using world = await growingNodes();
  let probes = 20;
  const { look, events } = await growerOn(world.nodes[0], { probes: () => probes });
  await look(MINUTE, 12);
  expect(events).toEqual([]);
  probes = 0;
  await look(MINUTE, 12);
  expect(events).toEqual(["pool.grown"]);
});

test("work in the cloud ends with the membership for which it is done, and nobody is troubled", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  const over = new AbortController();
  const { look, troubles } = await growerOn(node, {
    ended: over.signal,
    async give(_machine, stop) {
      over.abort();
      stop.throwIfAborted();
    },
  });
  await look(0);
  expect(troubles).toEqual([]);
  expect(await node.blocks()).toMatchObject({ open: [], recorded: [expect.any(String)] });
});
