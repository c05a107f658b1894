// A process that races others for keys of a central store: prints each that it won. Arguments: the store's address, its own name,
// how many keys there are.

import { randomUUID } from "node:crypto";
import { writeSync } from "node:fs";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { surely } from "#test/kit/central-client.ts";

const [address = "", name = "", count = "0"] = process.argv.slice(2);
const { store } = await openCentralStore(address, { clock: systemClock, trouble: () => undefined });
for (let index = 0; index < Number(count); index++) {
  const key = `/race/${index}`;
  const taken = await surely(store, {
    id: randomUUID(),
    conditions: [{ key, is: "absent" }],
    changes: [{ key, value: name }],
  });
  if (taken.made) writeSync(1, `${key} ${name}\n`);
}
await store[Symbol.asyncDispose]();
