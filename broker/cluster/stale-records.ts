// Removes the store's records of addresses that are no longer in this node's pool, as after a restore from a backup.

import { randomUUID } from "node:crypto";
import type { Ip } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import { BlockIndex } from "#core/cluster/block-index.ts";
import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readAddress, valueIn } from "#cluster/records.ts";
import { type Member, readBlocks } from "#cluster/registration.ts";
import { MAX_OPERATIONS, MAX_PAGE } from "#cluster/store.ts";
import type { Holdings } from "./own-keys.ts";

/** Searches one page of all records for those that name this node and lie in no block. Returns the key after which to go on. */
export async function sweepPage(
  central: CentralStore,
  member: Member,
  { node, subnet, further }: Holdings,
  after: string | undefined,
): Promise<string | undefined> {
  const { store, keys } = central;
  const page = await store.range(keys.pool(), {
    limit: MAX_PAGE,
    ...(after !== undefined && { after }),
  });
  const outside = page.entries
    .filter((entry) => valueIn(entry, readAddress)?.node === node)
    .flatMap(({ key }) => keys.addressIn(key) ?? [])
    .filter((ip) => ![subnet, ...further].some((block) => containsIp(block, ip)));
  if (outside.length > 0) {
    const index = new BlockIndex(await readBlocks(store, keys));
    await removeStaleRecords(
      central,
      { ...member, node },
      outside.filter((ip) => index.around(ip).length === 0),
    );
  }
  return page.more ? page.entries.at(-1)?.key : undefined;
}

/** `ips` lie outside the pool. The record of an address that lives on another node stays. */
export async function removeStaleRecords(
  { store, keys }: CentralStore,
  { node, fence, subnet }: Member & { readonly node: string },
  ips: readonly Ip[],
): Promise<void> {
  const most = MAX_OPERATIONS - 1;
  for (let first = 0; first < ips.length; first += most) {
    const some = ips.slice(first, first + most);
    const found = await store.get([...some.map(keys.pool), ...some.map(keys.single)]);
    const stale = some.flatMap((ip, index) => {
      const isOwn = valueIn(found[index], readAddress)?.node === node;
      const isHome = containsIp(subnet, ip) && found[some.length + index] === undefined;
      return isOwn || isHome ? (found[index] ?? []) : [];
    });
    if (stale.length === 0) continue;
    const { made } = await store.transaction({
      id: randomUUID(),
      conditions: [fence, ...stale.map(({ key, revision }) => ({ key, is: revision }))],
      changes: stale.map(({ key }) => ({ key })),
    });
    if (!made)
      throw new BrokerError("stale-call", `records of ${node} changed while they were removed`);
  }
}
