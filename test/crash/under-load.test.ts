// kill -9 at random moments while many containers and guests come and go at once: whole groups of changes are under way then.

import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { waitFor } from "#test/kit/wait-for.ts";
import { container } from "#test/kit/book.ts";
import * as guests from "./guest-scenarios.ts";
import { NETWORK, NO_WAIT, addressOf, succeeded } from "#test/kit/plugin-call.ts";
import { type LeasingNode, startLeasingNode } from "#test/kit/leasing-node.ts";

const KILLS = 8;
const WORKERS = 8;
/** Of each worker's containers; together fewer than half of the pool. */
const KEPT = 2;
const SHORTEST_MS = 50;
const LONGEST_MS = 800;

let node: LeasingNode;
/** ADDs that were answered. */
let answered = 0;
beforeAll(async () => {
  node = await startLeasingNode({ mortal: true });
  await node.add("bystander");
  await node.bind(guests.macOf("bystander 65000"));
});
afterAll(async () => {
  await node[Symbol.asyncDispose]();
});

it(`keeps its word over ${KILLS} kills under load (NODE-1, NODE-4)`, async () => {
  for (let round = 0; round < KILLS; round += 1) {
    const stop = new AbortController();
    const workers = Array.from({ length: WORKERS }, (_, worker) =>
      comeAndGo(`load-${round}-${worker}`, stop.signal),
    );
    // Every other kill comes behind an answer, however slow the machine is.
    const before = answered;
    if (round % 2 === 1) await waitFor(() => answered > before, { what: "an answer" });
    await delay(SHORTEST_MS + Math.random() * (LONGEST_MS - SHORTEST_MS));
    await node.broker.kill();
    stop.abort();
    await Promise.all(workers);
    await node.broker.start();
    await node.agree();
  }
  expect(answered).toBeGreaterThanOrEqual(KILLS / 2);
  await node.bind(guests.macOf("guest 1"));
  await node.agree();
});

it("no ADD, CHECK or STATUS fails while the broker is restarted or killed", async () => {
  // A loaded test machine may need more than the default 10 s to start a broker.
  const ipam = { strict: true, waitSeconds: 120 };
  for (const end of ["stop", "kill"] as const) {
    const stop = new AbortController();
    const before = answered;
    const work = async (worker: number) => {
      for (let number = 0; !stop.signal.aborted; number += 1) {
        const id = `${end}-${worker}-${number}`;
        node.book.held(
          container(id, NETWORK),
          addressOf(await node.call({ verb: "ADD", id, ipam })),
        );
        answered += 1;
        succeeded(await node.call({ verb: "CHECK", id, ipam }));
        succeeded(await node.call({ verb: "STATUS", ipam }));
        await node.del(id);
      }
    };
    const restart = async () => {
      await waitFor(() => answered > before + WORKERS, { what: "answers" });
      await node.broker[end]();
      await node.broker.start();
      stop.abort();
    };
    await Promise.all([restart(), ...Array.from({ length: WORKERS }, (_, worker) => work(worker))]);
    await node.agree();
  }
});

/** One container after the other: each added, and deleted again but for the first ones. */
async function comeAndGo(name: string, stop: AbortSignal): Promise<void> {
  for (let number = 0; !stop.aborted; number += 1) {
    const id = `${name}-${number}`;
    const holder = container(id, NETWORK);
    node.book.asked(holder);
    const added = await node.call({ verb: "ADD", id, ...NO_WAIT });
    if (added.code === 0) {
      answered += 1;
      node.book.held(holder, addressOf(added));
    }
    if (number < KEPT) continue;
    await node.del(id);
  }
}
