// JSON objects one after the other, as `jq` prints them and kubectl reads them.

import { orUndefined } from "#core/errors.ts";

/** Returns undefined if the text is anything else; it may still be YAML. */
export function parseJsonStream(text: string): readonly unknown[] | undefined {
  if (!/^\s*\{/.test(text)) return undefined;
  const parts: string[] = [];
  let [depth, start, isQuoted] = [0, 0, false];
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === "\\") at++;
    else if (character === '"') isQuoted = !isQuoted;
    else if (!isQuoted && character === "{") depth++;
    else if (!isQuoted && character === "}" && --depth === 0) {
      parts.push(text.slice(start, at + 1));
      start = at + 1;
    }
  }
  if (text.slice(start).trim() !== "") return undefined;
  return orUndefined(() => parts.map((part): unknown => JSON.parse(part)));
}
