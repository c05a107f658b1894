// A process that prints every change that the store at its argument has made, and deletes each key that it reads on stdin.

import { createInterface } from "node:readline";
import { openCentralStore } from "#cluster/open-store.ts";
import { settle } from "#cluster/settle.ts";
import { systemClock } from "#service/system-clock.ts";

/** One line of the output. The key has no root, and a deletion has no value. */
export type Printed = readonly [key: string, value?: string];

const surroundings = { clock: systemClock, trouble: console.error };
const { store, keys } = await openCentralStore(process.argv[2]!, surroundings);
const root = `${keys.root}/`;
createInterface(process.stdin).on("line", (key) => void settle(store, [], [{ key: root + key }]));
const [config] = await store.get([keys.config]);
for await (const seen of store.watch(root, config!.revision, new AbortController().signal)) {
  if ("restart" in seen) throw new Error("the store has dropped its history");
  for (const change of seen.changes) {
    const key = change.key.slice(root.length);
    console.log(JSON.stringify("value" in change ? [key, change.value] : [key]));
  }
}
