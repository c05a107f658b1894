// The config file: bounded YAML, every key known, nested maps read as dotted keys.

import { closestMatch } from "leven";
import { BrokerError, asError } from "#core/errors.ts";
import { readBoundedSync } from "#state/read-bounded.ts";
import type { Setting } from "./value-kinds.ts";
import { settings } from "./schema.ts";

/** A larger config file is refused. */
export const CONFIG_FILE_LIMIT_BYTES = 256 * 1024;
/** How many letters of an unknown key may be wrong, missing or too many for a known key to be suggested. */
const MAX_SLIPS = 3;
/** The keys inside these settings are the user's own names. */
const MAP_KEYS = Object.values<Setting>(settings).flatMap(({ key, kind }) =>
  kind === "map" ? key : [],
);

/** The file's settings by key, nested maps joined by dots. */
export async function readConfigFile(
  path: string,
  named: boolean,
  readFile: (path: string) => string | undefined,
  onProblem: ((error: BrokerError) => void) | undefined,
): Promise<ReadonlyMap<string, unknown>> {
  const text = readFile(path);
  if (text === undefined) {
    if (!named) return new Map();
    throw new BrokerError("invalid-config", `config file ${path} does not exist`, {
      hint: "correct --config (or COCOON_NET_CONFIG), or leave it out",
    });
  }
  // Most nodes have no such file: their broker starts without the reader.
  const { parseYamlMap } = await import("./yaml-map.ts");
  const found = flatten("", parseYamlMap(path, text));
  for (const { key, kind } of Object.values<Setting>(settings)) {
    const hasNumber = [found.get(key)].flat().some((value) => typeof value === "number");
    // A name such as 0123 or 1.10 must keep its spelling.
    if (
      kind === "map" ? Boolean(found.get(key)) : hasNumber && (kind === "text" || kind === "list")
    )
      found.set(key, flatten("", parseYamlMap(path, text, "failsafe")).get(key));
  }
  const known = new Set(Object.values<Setting>(settings).map((setting) => setting.key));
  for (const [key, value] of found) {
    // A section whose children are commented out has the value null.
    const isEmptySection = value === null && [...known].some((name) => name.startsWith(`${key}.`));
    if (known.has(key) || isEmptySection) continue;
    const nearest = closestMatch(key, [...known], { maxDistance: MAX_SLIPS });
    const error = new BrokerError("invalid-config", `config file ${path}: unknown key ${key}`, {
      hint:
        nearest === undefined
          ? "remove it; docs/reference/config.md lists every key"
          : `did you mean ${nearest}?`,
    });
    if (onProblem === undefined) throw error;
    onProblem(error);
  }
  return found;
}

function flatten(prefix: string, map: object): Map<string, unknown> {
  const flat = new Map<string, unknown>();
  for (const [key, value] of Object.entries(map)) {
    const isSection = typeof value === "object" && value !== null && !Array.isArray(value);
    if (isSection && !MAP_KEYS.includes(prefix + key)) {
      for (const [inner, leaf] of flatten(`${prefix}${key}.`, value)) flat.set(inner, leaf);
    } else flat.set(prefix + key, value);
  }
  return flat;
}

/** The text of a file; undefined when there is none. */
export function readSmallFile(path: string): string | undefined {
  try {
    return readBoundedSync(path, CONFIG_FILE_LIMIT_BYTES);
  } catch (thrown) {
    throw new BrokerError(
      "invalid-config",
      `config file ${path} cannot be read: ${asError(thrown).message}`,
      { hint: "make it readable, or name the right file with --config", cause: thrown },
    );
  }
}
