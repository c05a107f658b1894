// Reads the entries of an LMDB data file without the LMDB library. Release 11a00a46 kept its ledger in one.

/** Data version 2 of liblmdb (mdb.c), 64 bits, little endian. Sizes and offsets are in bytes. */
const MAGIC = 0xbeefc0de;
const DATA_VERSION = 2;
const PAGE = { flags: 18, pointerBytes: 20, body: 24 };
const META = {
  magic: 24,
  version: 28,
  pageSize: 48,
  depth: 102,
  entries: 128,
  root: 136,
  transaction: 152,
  end: 168,
};
const NODE = { flags: 4, keyLength: 6, key: 8 };
const PAGE_KIND = { branch: 1, leaf: 2, overflow: 4 };
const VALUE_IN_OVERFLOW = 1;
const MAX_DEPTH = 32;

export interface Snapshot {
  readonly entries: ReadonlyMap<string, Buffer>;
  /** The first damage found. `entries` then holds what is still readable. */
  readonly fault: string | undefined;
}

export const isLmdbFile = (file: Buffer): boolean =>
  file.length >= META.end &&
  file.readUInt32LE(META.magic) === MAGIC &&
  file.readUInt16LE(META.version) === DATA_VERSION;

/** `synced` is the last snapshot that relaxed durability flushed. The file must pass {@link isLmdbFile}. */
export function readSnapshot(file: Buffer, which: "newest" | "synced"): Snapshot {
  const pageSize = file.readUInt32LE(META.pageSize);
  const entries = new Map<string, Buffer>();
  const visited = new Set<number>();
  let fault: string | undefined;

  /** Damage shows as a RangeError. It costs one subtree, and the others are still read. */
  function attempt(read: () => void): void {
    try {
      read();
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      fault ??= error.message;
    }
  }

  function pageAt(number: number, kind: number, length: number): Buffer {
    const page = slice(file, number * pageSize, length);
    if (
      visited.has(number) ||
      readNumber(page, 0) !== number ||
      page.readUInt16LE(PAGE.flags) !== kind
    )
      throw new RangeError(`page ${number} is damaged`);
    visited.add(number);
    return page;
  }

  function readTree(number: number, depth: number): void {
    const page = pageAt(number, depth > 1 ? PAGE_KIND.branch : PAGE_KIND.leaf, pageSize);
    for (let pointer = 0; pointer < page.readUInt16LE(PAGE.pointerBytes); pointer += 2) {
      const node = page.subarray(PAGE.body + page.readUInt16LE(PAGE.body + pointer));
      attempt(() => (depth > 1 ? readTree(readNumber(node, 0), depth - 1) : readEntry(node)));
    }
  }

  function readEntry(node: Buffer): void {
    const key = slice(node, NODE.key, node.readUInt16LE(NODE.keyLength));
    const [start, length] = [NODE.key + key.length, node.readUInt32LE(0)];
    const value =
      node.readUInt16LE(NODE.flags) === VALUE_IN_OVERFLOW
        ? pageAt(readNumber(node, start), PAGE_KIND.overflow, PAGE.body + length).subarray(
            PAGE.body,
          )
        : slice(node, start, length);
    entries.set(key.toString(), value);
  }

  attempt(() => {
    const meta = which === "synced" ? file.subarray(pageSize / 2) : newestMeta(file, pageSize);
    const [depth, count] = [meta.readUInt16LE(META.depth), readNumber(meta, META.entries)];
    if (depth > 0) readTree(readNumber(meta, META.root), Math.min(depth, MAX_DEPTH));
    if (entries.size !== count)
      throw new RangeError(`${entries.size} of ${count} records were found`);
  });
  return { entries, fault };
}

/** Commits alternate between the first two pages. */
function newestMeta(first: Buffer, pageSize: number): Buffer {
  const second = first.subarray(pageSize);
  if (!isLmdbFile(second)) throw new RangeError("the second meta page is damaged");
  return readNumber(second, META.transaction) > readNumber(first, META.transaction)
    ? second
    : first;
}

/** Page numbers have 48 bits, and no counter of a ledger grows beyond that. */
const readNumber = (bytes: Buffer, offset: number): number => bytes.readUIntLE(offset, 6);

function slice(bytes: Buffer, start: number, length: number): Buffer {
  if (start + length > bytes.length) throw new RangeError("a page or record is truncated");
  return bytes.subarray(start, start + length);
}
