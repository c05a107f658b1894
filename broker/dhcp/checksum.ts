// The Internet checksum (RFC 1071).

/** The 16-bit words from `start` to `end`, added up; an odd last byte counts as a word's upper half (RFC 1071). */
export function sum(bytes: Uint8Array, start: number, end: number, initial: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let total = initial;
  let at = start;
  for (; at + 3 < end; at += 4) {
    const words = view.getInt32(at);
    total += (words >>> 16) + (words & 0xffff);
  }
  if (at + 1 < end) {
    total += view.getUint16(at);
    at += 2;
  }
  if (at < end) total += (bytes[at] ?? 0) << 8;
  return total;
}

export function complement(total: number): number {
  let folded = total;
  while (folded > 0xffff) folded = (folded & 0xffff) + (folded >>> 16);
  return ~folded & 0xffff;
}
