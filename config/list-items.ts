// Splits the value of a list setting into its items.

import * as z from "zod/mini";
import type { Setting } from "./value-kinds.ts";

const split = (text: string): readonly string[] =>
  text.split(/[\s,]+/).filter((part) => part !== "");

/**
 * Commas and blanks separate items. An item of a YAML or JSON list stays whole, unless each of its parts is valid, as in
 * `["10.0.0.0/8,192.168.0.0/16"]`.
 */
export function listItems({ schema }: Setting, value: unknown, isFromFile: boolean): unknown[] {
  const item = (written: unknown): readonly unknown[] => {
    if (typeof written !== "string") return [written];
    const parts = split(written);
    return z.safeParse(schema, parts).success
      ? parts
      : (jsonList(written)?.flatMap(item) ?? [written]);
  };
  if (isFromFile && Array.isArray(value)) return value.flatMap(item);
  return [value]
    .flat()
    .flatMap((one: unknown): readonly unknown[] =>
      typeof one === "string" ? (jsonList(one)?.flatMap(item) ?? split(one)) : [one],
    );
}

/** Kubernetes has lists as JSON in its ConfigMaps, which become variables as they are. */
const jsonList = (text: string): readonly string[] | undefined =>
  /^\[\s*("[^"\\]*"\s*(,\s*"[^"\\]*"\s*)*)?\]$/.test(text)
    ? Array.from(text.matchAll(/"([^"]*)"/g), ([, item = ""]) => item)
    : undefined;
