// A central store for one test, in a folder that goes with it; any number of clients.

import { join } from "node:path";
import { Keys } from "#cluster/keys.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import { openEmbeddedStore } from "#cluster/stores/embedded/embedded-store.ts";
import { systemClock } from "#service/system-clock.ts";
import { temporaryFolder } from "./temporary-folder.ts";

export interface TestCluster extends CentralStore, AsyncDisposable {
  /** Another client of the same store. */
  another(): Promise<CentralStore>;
}

export const CONFIG = { id: "c1", parentCIDRs: ["10.1.0.0/16"], prefixLength: 24 };

/** With `config` in its place; "none": nobody made a cluster there yet. Without `address` the store is embedded. */
export async function testCluster(
  config: object | "none" = CONFIG,
  address?: string,
): Promise<TestCluster> {
  await using undo = new AsyncDisposableStack();
  const { path } = undo.use(await temporaryFolder());
  const keys = new Keys("/cocoon-net");
  const trouble = (error: unknown): never => {
    throw error;
  };
  const open = async (): Promise<CentralStore> => {
    if (address !== undefined) {
      const central = await openCentralStore(address, {
        clock: systemClock,
        trouble: () => undefined,
      });
      cleanUp.use(central.store);
      return central;
    }
    const store = await openEmbeddedStore(
      { path: join(path, "store") },
      { clock: systemClock, trouble },
    );
    return { store: cleanUp.use(store), keys, servers: [] };
  };
  const cleanUp = undo.move();
  const first = await open();
  if (config !== "none")
    await first.store.transaction({
      id: "config",
      conditions: [],
      changes: [{ key: first.keys.config, value: JSON.stringify(config) }],
    });
  return { ...first, another: open, [Symbol.asyncDispose]: () => cleanUp.disposeAsync() };
}
