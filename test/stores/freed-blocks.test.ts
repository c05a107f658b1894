// Reclaim and forget on etcd and Redis: recreated instances, and addresses in the middle of a move.

import { randomUUID } from "node:crypto";
import { afterAll, describe, expect, test } from "vitest";
import { planForgetting } from "#cluster/forget-node.ts";
import { readNodes } from "#cluster/read-nodes.ts";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { freeByHand } from "#cluster/reclaim/free-by-hand.ts";
import { readReclaim } from "#cluster/reclaim/reclaim-view.ts";
import { Transitions } from "#cluster/reclaim/transitions.ts";
import { newStep } from "#cluster/reclaim/saga-record.ts";
import { put } from "#test/kit/central-client.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { joinAs } from "#test/kit/join-as.ts";
import { ADDRESS, ONE, SUBNET, TWO, begin, leaveOnItsWay } from "#test/kit/moving-guest.ts";
import { reclaimWorld } from "#test/kit/reclaim-world.ts";
import { startRedis } from "#test/kit/redis-server.ts";

const STEPS = ["fence", "begin-taking", "rest", "free"];
const [etcd, redis] = await Promise.all([startEtcd(), startRedis()]);
afterAll(() => Promise.all([etcd[Symbol.asyncDispose](), redis[Symbol.asyncDispose]()]));

describe.each([
  ["etcd", `etcd://${etcd.members[0].address}/`],
  ["Redis", `redis://127.0.0.1:${redis.port}?prefix=`],
])("%s", (_name, server) => {
  test("instances that were recreated under one name are reclaimed, and the living one is left alone", async () => {
    await using world = await reclaimWorld({}, server + randomUUID());
    const machineOf = (instance: string) => ({ fence: 5, machine: { platform: "gke", instance } });
    for (const instance of ["first", "second"])
      await (await joinAs(world, { node: "again", about: machineOf(instance) })).session.close();
    const { subnet } = await joinAs(world, { node: "again", about: machineOf("third") });
    const asked = new Set<string | undefined>();
    world.hands.look = async ({ machine }) => {
      asked.add(machine["instance"]);
      return { state: "absent", holds: [] };
    };
    await using reclaimer = world.reclaimer("one");
    await expect.poll(() => reclaimer.steps()).toEqual([...STEPS, ...STEPS]);
    expect(asked).toEqual(new Set(["first", "second"]));
    const { nodes } = await readNodes(world);
    expect(nodes.filter(({ node }) => node === "again")).toMatchObject([
      { epoch: 3, status: "Ready", blocks: [subnet] },
    ]);
  });

  test.each(["by hand", "by the reclaimer"])(
    "a node that is freed %s during a move leaves nothing on another machine",
    async (how) => {
      await using world = await begin(server + randomUUID());
      await world.move(ADDRESS, TWO);
      await leaveOnItsWay(world, ONE);
      await world.nodes[0]?.kill();
      await world.nodes[0]?.joined.session.close();
      const saga = { ...newStep("resting"), epoch: 1, fence: 0, machine: {} };
      await put(world.store, world.keys.reclaim(ONE), JSON.stringify(saga));
      const { signal } = new AbortController();
      const free = async (hands: CloudHands) =>
        how === "by hand"
          ? freeByHand({
              central: world,
              hands,
              leaving: await planForgetting(world, ONE),
              machine: undefined,
              progress: (_, work) => work(),
              signal,
            })
          : new Transitions(world, []).free(
              ONE,
              (await readReclaim(world)).sagas.get(ONE)!,
              hands,
              signal,
            );
      const isTaken = async () =>
        (await world.store.get([world.keys.block(SUBNET)]))[0] !== undefined;

      await expect(free({ ...world.hands, take: async () => undefined })).rejects.toThrow(
        `still attached to ${TWO}`,
      );
      expect(await isTaken()).toBe(true);
      await free(world.hands);
      expect([await isTaken(), world.holders(ADDRESS).routed]).toEqual([false, []]);
    },
  );
});
