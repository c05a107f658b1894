// `redis:` and its kin as --store has them.

import { Keys } from "#cluster/keys.ts";
import type { Backend } from "#cluster/central-store.ts";
import { parseRedisAddress } from "./address.ts";
import { inspectRedisStore, refuseUnfitRedis } from "./inspect.ts";
import { openRedisStore } from "./open.ts";
import { MARGIN } from "./session.ts";

export const openBackend: Backend = async (address, surroundings) => {
  const parsed = parseRedisAddress(address);
  const store = await openRedisStore(parsed, surroundings);
  const servers = parsed.servers.map(({ host, port }) => `${host}:${port}`);
  return {
    store,
    keys: new Keys(),
    servers,
    sessionMargin: MARGIN,
    usage: store.usage,
    requireIntact: store.requireIntact,
    refuseUnfit: () => refuseUnfitRedis(parsed),
    inspect: () => inspectRedisStore(parsed),
  };
};
