// `embedded:` as --store has it.

import { Keys } from "#cluster/keys.ts";
import type { Backend } from "#cluster/central-store.ts";
import { parseEmbeddedAddress } from "./embedded-address.ts";
import { openEmbeddedStore } from "./embedded-store.ts";

export const openBackend: Backend = async (address, surroundings) => ({
  store: await openEmbeddedStore(parseEmbeddedAddress(address), surroundings),
  keys: new Keys(),
  servers: [],
});
