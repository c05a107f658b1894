// What the books keep on every central store, with several servers at work.

import { afterEach, describe, expect, test } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { parsePrefix, prefixSize } from "#core/address/prefix.ts";
import { poolAt } from "#core/ipam/identity.ts";
import { openBooks } from "#serve/books/open-books.ts";
import type { Change, Objects } from "#serve/objects.ts";
import {
  OPERATOR,
  cidrOf,
  claimAt,
  createClaim,
  createPool,
  itemOf,
  refusalOf,
  remove,
} from "#test/kit/books.ts";
import { onlyLate } from "#test/kit/central-client.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type PlanName, WRITERS_OF_ONE } from "./claim-writers.ts";

/** A store of its own for one test. */
export interface BooksPlace extends AsyncDisposable {
  open(): Promise<CentralStore>;
  /** What the writers of four servers were told that work at once. */
  race(plan: PlanName): Promise<readonly string[]>;
}

const SERVERS = 4;
const WRITERS = SERVERS * WRITERS_OF_ONE;

export function booksContract(name: string, makePlace: () => Promise<BooksPlace>): void {
  let undo = new AsyncDisposableStack();
  afterEach(async () => {
    await undo.disposeAsync();
    undo = new AsyncDisposableStack();
  });

  async function start(): Promise<{ place: BooksPlace; central: CentralStore; books: Objects }> {
    const place = undo.use(await makePlace());
    const { central, books } = await serverOf(place);
    return { place, central, books };
  }

  async function serverOf(place: BooksPlace) {
    const central = await place.open();
    undo.use(central.store);
    const surroundings = { clock: systemClock, trouble: onlyLate };
    return { central, books: undo.use(await openBooks(central, surroundings)) };
  }

  /** No address is in two blocks, and the pool has counted them all. */
  function expectDisjoint(books: Objects, pool: string, blocks: readonly string[]): void {
    const parsed = blocks.map((text) => parsePrefix(text) ?? expect.fail(text));
    const bases = new Set(parsed.map(({ base }) => base));
    expect(bases.size).toBe(blocks.length);
    const size = parsed.reduce((sum, one) => sum + Number(prefixSize(one)), 0);
    expect(books.find(poolAt("", pool))?.object.status.capacity.allocated).toBe(size);
  }

  describe(`the books in ${name}`, () => {
    test("pool, claim and allocation are of one revision after each answer, at every server", async () => {
      const { place, central, books } = await start();
      const { books: others } = await serverOf(place);
      await createPool(books, "main", { cidr: "10.0.0.0/20" });
      const spec = { poolRef: { name: "main" }, prefixLength: 24 };
      for (const claim of ["a", "b", "c"]) {
        const { version } = itemOf(await createClaim(books, claim, spec));
        await others.fresh();
        expect(others.find(claimAt(claim))?.version).toBe(version);
        const keys = ["pools/-/main", `claims/-/default/${claim}`];
        const [allocation] = (
          await central.store.range(`${central.keys.root}/allocs/-/default/${claim}-`, { limit: 9 })
        ).entries;
        const found = await central.store.get(keys.map((key) => `${central.keys.root}/${key}`));
        const revisions = new Set([...found, allocation].map((entry) => entry?.revision));
        expect([...revisions]).toEqual([version >> 8n]);
      }
      await remove(others, claimAt("b"));
      await books.fresh();
      expect(books.find(claimAt("b"))).toBeUndefined();
      expect(books.find(poolAt("", "main"))?.object.status.capacity.available).toBe(4096 - 512);
    });

    test("writers of four servers share four pools: no block is given twice, none is lost", async () => {
      const { place, books } = await start();
      for (let index = 0; index < 4; index++)
        await createPool(books, `pool-${index}`, { cidr: `10.${index}.0.0/22` });
      const told = await place.race("pools");
      await books.fresh();
      expect(told).toHaveLength(2 * WRITERS);
      for (let index = 0; index < 4; index++)
        expectDisjoint(
          books,
          `pool-${index}`,
          told.filter((one) => one.startsWith(`10.${index}.`)),
        );
      expect(books.list("claims").items).toHaveLength(2 * WRITERS);
      expect(books.list("allocations").items).toHaveLength(2 * WRITERS);
    });

    test("as many are refused as there are too few blocks", async () => {
      const { place, books } = await start();
      await createPool(books, "last", { cidr: "10.0.0.0/23" });
      const told = await place.race("last");
      await books.fresh();
      const bound = told.filter((one) => one !== "exhausted");
      expect(bound).toHaveLength(32);
      expect(told).toHaveLength(WRITERS);
      expectDisjoint(books, "last", bound);
    });

    test("pools that are made on demand are made once, whoever needs them first", async () => {
      const { place, books } = await start();
      const told = await place.race("onDemand");
      await books.fresh();
      expect(books.list("pools").items.map((pool) => pool.name)).toEqual(["env", "region", "site"]);
      expect(told).toHaveLength(WRITERS);
      expectDisjoint(books, "site", told);
    });

    test("a repeated create has the answer of the first, at another server too", async () => {
      const { place, books } = await start();
      const { books: others } = await serverOf(place);
      await createPool(books, "main", { cidr: "10.0.0.0/24" });
      const spec = { poolRef: { name: "main" }, prefixLength: 32 };
      const requestId = "once";
      const first = itemOf(await createClaim(books, "a", spec, { requestId }));
      expect(itemOf(await createClaim(others, "a", spec, { requestId }))).toEqual(first);
      expect(refusalOf(await createClaim(others, "a", spec, { requestId: "other" })).refused).toBe(
        "exists",
      );
      expect(books.list("allocations").items).toHaveLength(1);
    });

    test("a watch brings every change once and in order, and another server's too", async () => {
      const { place, books } = await start();
      const { books: others } = await serverOf(place);
      const { version } = books.list("pools");
      const stop = new AbortController();
      const seen: Change[] = [];
      const watching = (async () => {
        for await (const changes of books.watch(version, stop.signal))
          if (changes !== "expired") seen.push(...changes);
      })();
      await createPool(others, "main", { cidr: "10.0.0.0/24" });
      await createClaim(books, "a", { poolRef: { name: "main" }, prefixLength: 32 });
      await remove(others, claimAt("a"));
      await waitFor(() => seen.length >= 7, { what: "seven changes" });
      stop.abort();
      await watching;
      const names = seen.map(({ before, after }) => [
        (after ?? before)?.kind,
        before !== undefined,
        after !== undefined,
      ]);
      expect(names).toEqual([
        ["pools", false, true],
        ["allocations", false, true],
        ["pools", true, true],
        ["claims", false, true],
        ["pools", true, true],
        ["allocations", true, false],
        ["claims", true, false],
      ]);
      const versions = seen.map((change) => change.version);
      expect(new Set(versions).size).toBe(7);
      expect(versions).toEqual(versions.toSorted((one, other) => Number(one - other)));
    });

    test("a claim that waits is bound when a pool comes, and one that ends is gone", async () => {
      const { place, books } = await start();
      const { books: others } = await serverOf(place);
      const spec = { poolSelector: { matchLabels: { tier: "web" } }, prefixLength: 28 };
      expect(cidrOf(await createClaim(books, "a", spec))).toBe("");
      await createPool(others, "web", { cidr: "10.0.0.0/24" }, { labels: { tier: "web" } });
      await waitFor(() => books.find(claimAt("a"))?.object.status.allocatedCIDR, {
        what: "the block",
      });
      const expiresAt = new Date(Date.now() + 1_000).toISOString();
      await books.submit({
        verb: "replace",
        actor: OPERATOR,
        identity: claimAt("a"),
        wanted: { spec: { ...spec, expiresAt }, labels: undefined },
      });
      await waitFor(() => books.find(claimAt("a")) === undefined, { what: "the claim's end" });
      expect(books.find(poolAt("", "web"))?.object.status.capacity.allocated).toBe(0);
    });
  });
}
