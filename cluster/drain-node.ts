// A node that is to be emptied: it gives nothing new away, and whoever has an address there keeps it until he goes.

import type { Prefix } from "#core/address/prefix.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import type { CentralStore } from "./central-store.ts";
import { readWithin } from "./read-addresses.ts";
import { readAddress, readNode } from "./records.ts";
import { settle } from "./settle.ts";

/** The node writes its record too, every few seconds at most. */
const MAX_TRIES = 5;

/** The node follows within two seconds. Throws `unknown-lease` where there is no such node. */
export async function setDrain(
  { store, keys }: CentralStore,
  node: string,
  drain: boolean,
): Promise<void> {
  const key = keys.nodes(node);
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const [entry, order] = await store.get([key, keys.drain(node)]);
    const read = readNode(entry?.value ?? "");
    if (entry === undefined || "fault" in read)
      throw new BrokerError("unknown-lease", `no node ${node} is registered`, {
        hint: "cocoon-net nodes lists them",
      });
    // What it said before was said to another wish.
    const closed = read.value.drain === drain ? read.value.closed : "";
    const value = JSON.stringify({ ...read.value, drain, closed });
    const unchanged = [{ key, is: entry.revision }];
    const { instance } = read.value;
    const decision = {
      key: keys.drain(node),
      ...(drain && { value: JSON.stringify({ instance }) }),
    };
    // Older nodes read only the flag in their record.
    const outcome = await settle(store, unchanged, [{ key, value }, decision]).catch(
      (thrown: unknown) => {
        // A node's role may still drain that node, and undo a drain that is not an operator's.
        if (toBrokerError(thrown).code !== "store-refused" || (!drain && order !== undefined))
          throw thrown;
        return settle(store, unchanged, [{ key, value }]);
      },
    );
    if (outcome.made) return;
  }
  throw new BrokerError("overloaded", `${keys.shown(key)} keeps changing`, {
    hint: "run the same command again",
  });
}

/** How many addresses of these ranges somebody has on that node, as the store knows: others may live elsewhere. */
export async function leasedOn(
  central: CentralStore,
  { node, blocks }: { readonly node: string; readonly blocks: readonly Prefix[] },
): Promise<number> {
  const entries = await readWithin(central, blocks);
  return entries.filter(({ value }) => {
    const read = readAddress(value);
    return "value" in read && read.value.state === "leased" && read.value.node === node;
  }).length;
}
