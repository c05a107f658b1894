// A process whose nodes all register at once: prints the history of what they asked and were told, its reads left out. Arguments:
// the store's address, the process's name, how many nodes it has.

import { serialize } from "node:v8";
import { systemClock } from "#service/system-clock.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { register } from "#cluster/registration.ts";
import type { Transaction } from "#cluster/store.ts";
import { toBrokerError } from "#core/errors.ts";
import { type History, note, recorded } from "#test/contract/store-history.ts";

const [address = "", name = "", count = "0"] = process.argv.slice(2);
const history: History = [];
const { store, keys } = await openCentralStore(address, {
  clock: systemClock,
  trouble: () => undefined,
});
const registering = Array.from({ length: Number(count) }, async (_, index) => {
  const node = `${name}-${index}`;
  const identity = { instance: node, epoch: 0 };
  const who = { node, identity, bootId: "boot", subnet: undefined, about: {} };
  const told = recorded(store, node, history);
  const changes = { ...store, transaction: (one: Transaction) => told.transaction(one) };
  try {
    const session = await store.session(30);
    const member = await register(changes, keys, { ...who, session });
    note(history, node, { kind: "joined", node, member });
  } catch (thrown) {
    note(history, node, { kind: "refused", node, code: toBrokerError(thrown).code });
  }
});
await Promise.all(registering);
process.stdout.write(serialize(history).toString("base64"));
await store[Symbol.asyncDispose]();
