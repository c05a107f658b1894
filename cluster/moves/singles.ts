// The addresses of a block that have keys of their own, because they have moved.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, isSingle, overlaps, prefixAddress } from "#core/address/prefix.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { parseBlock } from "#cluster/keys.ts";
import { readAll } from "#cluster/read-all.ts";
import { type BlockRecord, readBlock } from "#cluster/records.ts";
import { MAX_BLOCKS } from "#cluster/registration.ts";
import type { Revision } from "#cluster/store.ts";

export interface Single {
  readonly ip: Ip;
  readonly holder: BlockRecord;
  readonly revision: Revision;
}

/** Blocks stand in the order of their addresses: those of a subnet begin alike, and so may its neighbours'. */
export async function singlesIn(
  { store, keys }: CentralStore,
  subnet: Prefix,
): Promise<readonly Single[]> {
  const digits = Math.floor(subnet.length / 4);
  const begin = keys.block(subnet).slice(0, keys.blocks().length + digits);
  const { entries } = await readAll(store, begin, MAX_BLOCKS);
  return entries.flatMap(({ key, value, revision }) => {
    const [block, read] = [parseBlock(key.slice(keys.blocks().length)), readBlock(value)];
    return block !== undefined && isSingle(block) && overlaps(block, subnet) && "value" in read
      ? [{ ip: prefixAddress(block), holder: read.value, revision }]
      : [];
  });
}
