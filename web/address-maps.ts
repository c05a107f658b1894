// Turns a pool's ranges and holders into the page's maps and table. It works in short steps, so leases do not wait for it.

import { setImmediate } from "node:timers/promises";
import { meaningsOf, parseIp, parseMac, withoutLength } from "#core/address/address.ts";
import { formatPrefix, prefixLast, prefixSize } from "#core/address/prefix.ts";
import type { Range } from "#core/address/range.ts";
import { poolSize } from "#core/space/pool.ts";
import {
  type Addresses,
  CELLS,
  type Holder,
  type Kind,
  type Query,
  ipv4Number,
  shownKind,
} from "./view.ts";

/** The map of a larger block shows this many addresses. The table still finds all. */
const MAX_CELLS = 131_072;
const STEP = 1_024;

interface Block {
  readonly cidr: string;
  readonly first: number;
  readonly cells: Buffer;
}

interface Numbered {
  readonly holder: Holder;
  readonly value: number;
}

export async function mapAddresses(
  ranges: readonly Range[],
  holders: Iterable<Holder>,
  query: Pick<Query, "find" | "ip" | "rows">,
): Promise<Addresses> {
  const blocks = emptyBlocks(ranges);
  const matches = matcherOf(query.find);
  const counts: Partial<Record<Kind, number>> = {};
  let found: Numbered[] = [];
  let selected: Holder | undefined;
  let [seen, total] = [0, 0];
  let free = Number(poolSize(ranges.filter(({ family }) => family === 4)));
  for (const holder of holders) {
    const value = ipv4Number(holder.ip) || Number.MAX_SAFE_INTEGER;
    const isMatch = matches(holder);
    const block = blocks.find(({ first, cells }) => value >= first && value < first + cells.length);
    const shown = shownKind(holder);
    const cell = isMatch && query.find !== "" ? CELLS[shown].toUpperCase() : CELLS[shown];
    if (block?.cells[value - block.first] === CELLS.free.charCodeAt(0)) free--;
    if (block !== undefined) block.cells[value - block.first] = cell.charCodeAt(0);
    for (const kind of new Set([holder.kind, shown])) counts[kind] = (counts[kind] ?? 0) + 1;
    if (holder.ip === query.ip) selected = holder;
    if (isMatch) {
      total++;
      found.push({ holder, value });
    }
    if (++seen % STEP !== 0) continue;
    found = lowest(found, query.rows);
    await setImmediate();
  }
  return {
    maps: blocks.map((block) => ({ ...block, cells: block.cells.toString("latin1") })),
    rows: lowest(found, query.rows).map(({ holder }) => holder),
    total,
    counts: { ...counts, free },
    selected,
  };
}

const lowest = (found: readonly Numbered[], count: number): Numbered[] =>
  found.toSorted((a, b) => a.value - b.value).slice(0, count);

/** A whole address or MAC matches that field alone: a guest could choose it as its host name. */
function matcherOf(find: string): (holder: Holder) => boolean {
  if (find === "") return () => true;
  const exact = parseIp(withoutLength(find)) ?? parseMac(find);
  const mayBeName = meaningsOf(find).length > 1;
  if (exact !== undefined && !mayBeName) return ({ ip, mac }) => ip === exact || mac === exact;
  const word = find.toLowerCase();
  return ({ name, ip, mac, hostname, place }) =>
    (mayBeName && mac === exact) ||
    [name, ip, mac, hostname, place].some((field) => field?.toLowerCase().includes(word));
}

function emptyBlocks(ranges: readonly Range[]): readonly Block[] {
  const blocks = new Map<string, Block>();
  for (const { family, subnet, first, last, exclude } of ranges) {
    if (family !== 4) continue;
    const cidr = formatPrefix(subnet);
    const size = Math.min(Number(prefixSize(subnet)), MAX_CELLS);
    const block = blocks.get(cidr) ?? {
      cidr,
      first: Number(subnet.base),
      cells: Buffer.alloc(size, CELLS.outside),
    };
    blocks.set(cidr, block);
    const paint = (cell: string, from: bigint, to: bigint): Buffer =>
      block.cells.subarray(Number(from - subnet.base), Number(to - subnet.base) + 1).fill(cell);
    paint(CELLS.free, first, last);
    for (const prefix of exclude) paint(CELLS.outside, prefix.base, prefixLast(prefix));
  }
  return [...blocks.values()];
}
