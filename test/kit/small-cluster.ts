// A cluster in an embedded store: real registrations, and leases as nodes tell of them.

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { systemClock } from "#service/system-clock.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { openCentralStore } from "#cluster/open-store.ts";
import type { NodeRecord } from "#cluster/records.ts";
import type { KeyChange } from "#cluster/store.ts";
import { ip } from "#core/address/address.ts";
import { type Joined, joinAs } from "./join-as.ts";
import { temporaryFolder } from "./temporary-folder.ts";

export interface SmallCluster extends AsyncDisposable {
  /** As `--store` takes it. */
  readonly address: string;
  readonly central: CentralStore;
  /** Registers a new machine; it lives until its session is closed. */
  join(node: string, subnet?: string, about?: Partial<NodeRecord>): Promise<Joined>;
  put(key: string, value?: unknown): Promise<void>;
  lease(address: string, node: string, more?: object): Promise<void>;
}

/** `address`: of a store that runs already; without it there is one in a folder. */
export async function smallCluster(address?: string): Promise<SmallCluster> {
  const stack = new AsyncDisposableStack();
  const place = address ?? `embedded:${join(stack.use(await temporaryFolder()).path, "store")}`;
  const surroundings = {
    clock: systemClock,
    trouble(error: Error) {
      // A server on a busy machine is late now and then; sessions and watches try again by themselves.
      if (address === undefined) throw error;
    },
  };
  const central = await openCentralStore(place, surroundings);
  stack.use(central.store);
  const { store, keys } = central;
  async function change(one: KeyChange): Promise<void> {
    await store.transaction({ id: randomUUID(), conditions: [], changes: [one] });
  }
  return {
    address: place,
    central,
    join: (node, subnet, about) => joinAs(central, { node, subnet, ...(about && { about }) }),
    put: (key, value) =>
      change(
        value === undefined
          ? { key }
          : { key, value: typeof value === "string" ? value : JSON.stringify(value) },
      ),
    lease: (text, node, more = {}) =>
      change({ key: keys.pool(ip(text)), value: JSON.stringify({ node, epoch: 1, ...more }) }),
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
