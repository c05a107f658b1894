// A server of its own with writers that want addresses: prints what each was told. Arguments: the store's address, the process's
// name, and what its writers do; `endless`: claim until they are killed.

import { writeSync } from "node:fs";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { openBooks } from "#serve/books/open-books.ts";
import { cidrOf, createClaim } from "#test/kit/books.ts";
import { PLANS, isPlan } from "./claim-writers.ts";

const ENDLESS_WRITERS = 8;

const [address = "", name = "", plan = ""] = process.argv.slice(2);
const surroundings = { clock: systemClock, trouble: () => undefined };
const central = await openCentralStore(address, surroundings);
const books = await openBooks(central, surroundings);
if (plan === "endless")
  await Promise.all(
    Array.from({ length: ENDLESS_WRITERS }, async (_, writer) => {
      for (let index = 0; ; index++) {
        const claim = `${name}-${writer}-${index}`;
        const spec = { poolRef: { name: "main" }, prefixLength: 32 };
        writeSync(1, `${claim} ${cidrOf(await createClaim(books, claim, spec))}\n`);
      }
    }),
  );
const told = isPlan(plan) ? await PLANS[plan](books, name) : [];
process.stdout.write(told.map((one) => `${one}\n`).join(""));
await books[Symbol.asyncDispose]();
await central.store[Symbol.asyncDispose]();
