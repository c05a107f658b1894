// What the books keep when their store or a server is killed or stands still: nobody loses what he was told, no block is in two claims.

import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { BrokerError } from "#core/errors.ts";
import { poolAt } from "#core/ipam/identity.ts";
import { type OpenedBooks, openBooks } from "#serve/books/open-books.ts";
import type { Answer } from "#serve/objects.ts";
import { cidrOf, claimAt, createClaim, createPool, remove } from "#test/kit/books.ts";
import { type Running, start } from "#test/kit/process.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import type { MortalStore } from "./store-under-faults.ts";

const PROCESS = join(import.meta.dirname, "claiming-process.ts");
const WRITERS = 8;
/** Longer than a client of the store waits for one answer. */
const STANDSTILL_MS = 4_000;
const spec = { poolRef: { name: "main" }, prefixLength: 32 };

export async function openServer(
  address: string,
  undo: AsyncDisposableStack,
): Promise<OpenedBooks> {
  const surroundings = { clock: systemClock, trouble: () => undefined };
  const central = await openCentralStore(address, surroundings);
  undo.use(central.store);
  return undo.use(await openBooks(central, surroundings));
}

/** Asks until there is an answer, as clients do that know how to repeat themselves. */
async function surely(ask: () => Promise<Answer>): Promise<Answer> {
  for (;;)
    try {
      return await ask();
    } catch (thrown) {
      const passes = ["outcome-unknown", "store-unavailable", "overloaded"];
      if (!(thrown instanceof BrokerError) || !passes.includes(thrown.code)) throw thrown;
    }
}

/** By name: the block of each claim that is there. */
export async function claimsIn(books: OpenedBooks): Promise<ReadonlyMap<string, string>> {
  await books.fresh();
  const blocks = books
    .list("claims")
    .items.map(({ name, object }) => [name, object.status.allocatedCIDR ?? ""] as const);
  expect(new Set(blocks.map(([, block]) => block)).size).toBe(blocks.length);
  expect(await books.check()).toMatchObject([{ state: "ok" }]);
  expect(books.find(poolAt("", "main"))?.object.status.capacity.allocated).toBe(blocks.length);
  return new Map(blocks);
}

/** A server with writers that claim until it is killed. */
export const startClaiming = (address: string, name: string): Running =>
  start([process.execPath, PROCESS, address, name, "endless"]);

/** What its writers were told so far: claims with their blocks. */
export const toldBy = (server: Running): readonly (readonly [string, string])[] =>
  server
    .stdout()
    .split("\n")
    .slice(0, -1)
    .map((line) => [line.split(" ")[0] ?? "", line.split(" ")[1] ?? ""]);

export function booksUnderFaults(name: string, startStore: () => Promise<MortalStore>): void {
  describe(`the books in ${name} under faults`, () => {
    test("the store is killed and stands still: what writers were told is what is there", async () => {
      await using undo = new AsyncDisposableStack();
      const server = undo.use(await startStore());
      const servers = [
        await openServer(server.address, undo),
        await openServer(server.address, undo),
      ] as const;
      await surely(() => createPool(servers[0], "main", { cidr: "10.0.0.0/16" }));
      const told = new Map<string, string>();
      let isOver = false;
      const writing = Array.from({ length: WRITERS }, async (_, writer) => {
        for (let index = 0; !isOver; index++) {
          const books = servers[index % 2 === 0 ? 0 : 1];
          const claim = `${writer}-${index}`;
          told.set(
            claim,
            cidrOf(await surely(() => createClaim(books, claim, spec, { requestId: claim }))),
          );
          if (index % 3 > 0) continue;
          const answer = await surely(() => remove(books, claimAt(claim)));
          // It was deleted already when the answer was lost.
          if ("refused" in answer) expect(answer.refused).toBe("missing");
          told.delete(claim);
        }
      });
      for (let round = 0; round < 3; round++) {
        const enough = told.size + 50;
        await waitFor(() => told.size > enough, { what: "claims before the harm" });
        if (round < 2) await server.restart();
        else {
          server.pause();
          const begun = systemClock.boottime();
          await waitFor(() => systemClock.boottime() > begun + STANDSTILL_MS, { what: "seconds" });
          server.resume();
        }
      }
      isOver = true;
      await Promise.all(writing);
      for (const books of servers) expect(await claimsIn(books)).toEqual(told);
    });

    test("servers are killed at work: the others go on, and find all that was answered", async () => {
      await using undo = new AsyncDisposableStack();
      const server = undo.use(await startStore());
      const books = await openServer(server.address, undo);
      await surely(() => createPool(books, "main", { cidr: "10.0.0.0/16" }));
      const processes = ["a", "b", "c"].map((one) => undo.use(startClaiming(server.address, one)));
      for (const [index, process] of processes.entries()) {
        const left = processes.slice(index);
        await waitFor(() => left.every((one) => toldBy(one).length > 50), { what: "claims" });
        process.kill("SIGKILL");
        await process.exited;
      }
      const there = await claimsIn(books);
      const told = processes.flatMap(toldBy);
      expect(told.filter(([claim, block]) => there.get(claim) !== block)).toEqual([]);
      // Each writer had one question open at most.
      expect(there.size - told.length).toBeLessThanOrEqual(processes.length * WRITERS);
    });
  });
}
