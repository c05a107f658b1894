// Decodes a text file as editors and shells save it. Every reader of text uses this function.

/**
 * Accepts UTF-8 and UTF-16 in both byte orders, with or without a byte order mark.
 * The result has no byte order mark, and its lines end with LF.
 */
export function decodeText(bytes: Uint8Array): string {
  return characters(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength))
    .replaceAll(/\r\n?/g, "\n")
    .replaceAll(/(^|\n)\uFEFF+/g, "$1"); // Files joined by `cat` have a mark where each part starts.
}

/** Without a mark, UTF-16 is recognised by the zero byte of its first character, as in YAML 1.2. */
function characters(bytes: Buffer): string {
  if (bytes.length < 2 || bytes.length % 2 !== 0) return bytes.toString("utf8");
  if (startsText(bytes.readUInt16LE(0))) return bytes.toString("utf16le");
  if (startsText(bytes.readUInt16BE(0))) return Buffer.from(bytes).swap16().toString("utf16le");
  return bytes.toString("utf8");
}

const startsText = (unit: number): boolean => unit === 0xfeff || (unit > 0 && unit < 0x80);
