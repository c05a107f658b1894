// The embedded backend keeps the contract of the central store.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "#service/system-clock.ts";
import { MAX_TRANSACTION, MAX_VALUE } from "#cluster/store.ts";
import { MAX_LOG } from "#cluster/stores/embedded/change-log.ts";
import { openEmbeddedStore } from "#cluster/stores/embedded/embedded-store.ts";
import { type StorePlace, centralStoreContract } from "#test/contract/central-store.ts";
import { change } from "#test/contract/store-client.ts";

/** One client's call takes a moment. */
const LIVES = 60;

async function makePlace(): Promise<StorePlace> {
  const folder = await mkdtemp(join(tmpdir(), "cocoon-store-"));
  const open = () =>
    openEmbeddedStore({ path: join(folder, "store") }, { clock: systemClock, trouble: unexpected });
  return {
    open,
    async forget() {
      await using store = await open();
      const value = "x".repeat(MAX_VALUE);
      const keys = Array.from({ length: MAX_TRANSACTION / MAX_VALUE }, (_, index) => `/${index}`);
      for (let size = 0; size <= MAX_LOG; size += MAX_TRANSACTION)
        await change(
          store,
          keys.map((key) => ({ key, value })),
        );
    },
    remove: () => rm(folder, { recursive: true }),
  };
}

centralStoreContract("embedded", makePlace, LIVES);

function unexpected(error: unknown): never {
  throw error;
}
