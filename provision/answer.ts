// What every answer from outside goes through: a limit to its size, words that a terminal can show.

const MAX_SAID = 400;
/** A longer Retry-After is not believed. */
const MAX_RETRY_AFTER = 120_000;

/** Text of at most `limit` bytes. Throws a RangeError beyond that. */
export async function readBounded(
  body: AsyncIterable<Uint8Array> | null,
  limit: number,
): Promise<string> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of body ?? []) {
    size += chunk.byteLength;
    if (size > limit) throw new RangeError(`the answer is longer than ${limit} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8");
}

export const printable = (text: string): string => text.replaceAll(/\p{Cc}/gu, "?");

/** One bounded line, for messages. */
export function inOneLine(text: string): string {
  const line = printable(text.trim());
  return line.length > MAX_SAID ? `${line.slice(0, MAX_SAID)}…` : line;
}

/** A Retry-After header in milliseconds; its form in seconds is the only one that these clouds use. */
export const retryAfterOf = (header: unknown): number | undefined =>
  typeof header === "string" && /^[0-9]{1,6}$/.test(header)
    ? Math.min(Number(header) * 1_000, MAX_RETRY_AFTER)
    : undefined;
