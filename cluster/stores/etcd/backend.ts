// `etcd:` as --store has it.

import { Keys } from "#cluster/keys.ts";
import type { Backend } from "#cluster/central-store.ts";
import { parseEtcdAddress } from "./address.ts";
import { inspectEtcdStore } from "./inspect.ts";
import { openEtcdStore } from "./store.ts";

export const openBackend: Backend = async (address, surroundings) => {
  const parsed = parseEtcdAddress(address);
  const store = await openEtcdStore(parsed, surroundings);
  // The backend puts the address's own prefix in front of every key.
  return {
    store,
    keys: new Keys("", parsed.prefix),
    servers: parsed.members,
    subscribe: store.subscribe,
    usage: store.usage,
    requireIntact: store.requireIntact,
    inspect: () => inspectEtcdStore(parsed),
  };
};
