// The addresses that nodes have told the store of: a page of all, or those of one node. Neither reads more than it answers with.

import { type Ip, ipToNumber } from "#core/address/address.ts";
import {
  type Prefix,
  containsIp,
  prefixAddress,
  prefixOf,
  prefixSize,
} from "#core/address/prefix.ts";
import { BlockIndex, conflictOf } from "#core/cluster/block-index.ts";
import { BrokerError } from "#core/errors.ts";
import { FLOATING_OWNER, isPlaceholder } from "#core/ledger/static-lease.ts";
import type { CentralStore } from "./central-store.ts";
import { readAll } from "./read-all.ts";
import type { Nonsense } from "./read-nodes.ts";
import { type AddressRecord, readAddress } from "./records.ts";
import { readBlocks } from "./registration.ts";
import { type Entry, MAX_PAGE } from "./store.ts";

/** A node's own addresses: those of a /16. */
const MAX_ADDRESSES = 65_536;

export interface SeenAddress extends AddressRecord {
  readonly ip: Ip;
  /** Why it is not where it belongs. */
  readonly conflict?: string;
}

export interface AddressPage {
  /** In the order of their numbers. */
  readonly addresses: readonly SeenAddress[];
  readonly nonsense: readonly Nonsense[];
  /** Where the next page begins; absent on the last one. */
  readonly next?: string;
}

/**
 * One page of the store, and the blocks of all nodes beside it: two reads at once, however many addresses there are. Pages follow
 * the text of the addresses, which is the order of the store's keys.
 */
export async function readAddressPage(central: CentralStore, after?: string): Promise<AddressPage> {
  const { store, keys } = central;
  const [page, blocks] = await Promise.all([
    store.range(keys.pool(), {
      limit: MAX_PAGE,
      ...(after === undefined ? {} : { after: keys.pool() + after }),
    }),
    readBlocks(store, keys),
  ]);
  const next = page.more ? page.entries.at(-1)?.key.slice(keys.pool().length) : undefined;
  return {
    ...understand(central, page.entries, new BlockIndex(blocks)),
    ...(next === undefined ? {} : { next }),
  };
}

/** The addresses in a node's blocks: only the parts of the store that these blocks are written in are read. */
export async function readAddressesOf(central: CentralStore, node: string): Promise<AddressPage> {
  const { store, keys } = central;
  const blocks = await readBlocks(store, keys);
  const own = blocks.filter((block) => block.node === node).map(({ prefix }) => prefix);
  if (own.length === 0)
    throw new BrokerError("unknown-lease", `no node ${node} has a block in this cluster`, {
      hint: "cocoon-net nodes lists those that have one",
    });
  return understand(central, await readWithin(central, own), new BlockIndex(blocks));
}

/** What stands in the store under the addresses of these blocks, sense or nonsense. */
export async function readWithin(
  { store, keys }: CentralStore,
  blocks: readonly Prefix[],
): Promise<readonly Entry[]> {
  const texts = new Set(blocks.flatMap(addressTexts));
  const found = await Promise.all(
    [...texts].map((text) => readAll(store, keys.pool() + text, MAX_ADDRESSES)),
  );
  return found
    .flatMap(({ entries }) => entries)
    .filter(({ key }) => {
      const ip = keys.addressIn(key);
      return ip === undefined || blocks.some((block) => containsIp(block, ip));
    });
}

/** What the texts of an IPv4 block's addresses begin with: its octets, and each value of the one that it cuts through. */
export function addressTexts(block: Prefix): readonly string[] {
  const octets = Math.min(3, Math.ceil(block.length / 8));
  const part = prefixOf(prefixAddress(block), Math.min(block.length, octets * 8));
  const step = 1n << BigInt(32 - octets * 8);
  const count = Number(prefixSize(part) / step);
  return Array.from({ length: count }, (_, index) => {
    const base = part.base + BigInt(index) * step;
    const address = prefixAddress({ family: 4, base, length: 32 });
    return `${address.split(".").slice(0, octets).join(".")}.`;
  });
}

function understand(
  { keys }: CentralStore,
  entries: readonly Entry[],
  index: BlockIndex,
): AddressPage {
  const addresses: SeenAddress[] = [];
  const nonsense: Nonsense[] = [];
  for (const { key, value } of entries) {
    const ip = keys.addressIn(key);
    const read = ip === undefined ? { fault: "its key is not an address" } : readAddress(value);
    if (ip === undefined || "fault" in read) {
      nonsense.push({ key: keys.shown(key), fault: "fault" in read ? read.fault : "" });
      continue;
    }
    const conflict = conflictOf(read.value, index.around(ip));
    addresses.push({
      ...shownRecord(ip, read.value),
      ip,
      ...(conflict === undefined ? {} : { conflict }),
    });
  }
  return { addresses: addresses.toSorted(byNumber), nonsense };
}

/** The store keeps a floating address's placeholder MAC for the node's replacement. Output does not show it. */
export const shownRecord = (ip: Ip, record: AddressRecord): AddressRecord =>
  isPlaceholder(ip, record.mac) ? { ...record, holder: FLOATING_OWNER, mac: "" } : record;

const byNumber = ({ ip: one }: SeenAddress, { ip: other }: SeenAddress): number =>
  Number(one.includes(":")) - Number(other.includes(":")) ||
  (ipToNumber(one) < ipToNumber(other) ? -1 : 1);
