// A process that has an embedded store: makes numbered transactions, several at a time, and prints each when it is answered.
// Arguments: path, number of the first.

import { writeSync } from "node:fs";
import { systemClock } from "#service/system-clock.ts";
import { openEmbeddedStore } from "#cluster/stores/embedded/embedded-store.ts";
import { numbered } from "./numbered-transaction.ts";

const AT_ONCE = 4;
const [path = "", first = "0"] = process.argv.slice(2);
const store = await openEmbeddedStore({ path }, { clock: systemClock, trouble: console.error });
let next = Number(first);
await Promise.all(
  Array.from({ length: AT_ONCE }, async () => {
    for (;;) {
      const number = next++;
      writeSync(1, `begin ${number}\n`);
      const outcome = await store.transaction(numbered(number));
      writeSync(1, `done ${number} ${outcome.made ? outcome.revision : "refused"}\n`);
    }
  }),
);
