// Recognises a request for a dry run in any spelling, so that a route without dry runs can refuse it instead of acting.

import { parseJson } from "./parse-json.ts";
import { isJsonObject, parseSwitch } from "./written-values.ts";

type Entry = readonly [key: string, value: unknown];

const isDryRunKey = (key: string): boolean => /^[-_. ]*dry[-_. ]*run$/i.test(key);

/** Only a clear "no" counts as one. A key without a value asks for a dry run. */
export const asksDryRun = (entries: Iterable<Entry>): boolean =>
  [...entries].some(([key, value]) => isDryRunKey(key) && !isNo(value));

const isNo = (value: unknown): boolean =>
  typeof value === "string"
    ? parseSwitch(value) === false
    : value === false || value === 0 || value === null;

/** The keys of a body that its route does not parse: a JSON object, or a form as `curl -d` sends it. */
export function entriesOfBody(text: string): Iterable<Entry> {
  const value = parseJson(text);
  return isJsonObject(value) ? Object.entries(value) : new URLSearchParams(text);
}
