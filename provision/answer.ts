// Turns an answer from outside into words that a terminal can show, and reads its Retry-After.

const MAX_SAID = 400;
/** A longer Retry-After is not believed. */
const MAX_RETRY_AFTER = 120_000;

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
