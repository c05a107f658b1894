// The small JSON files of the state folder that count as missing when they are damaged.

import * as z from "zod/mini";
import { parseJson } from "#core/parse-json.ts";
import { readBounded } from "./read-bounded.ts";
import { replaceFile } from "./replace-file.ts";

/** Undefined for a missing or damaged file. Throws like {@link readBounded}. */
export const readJsonFile = async <Value>(
  path: string,
  schema: z.ZodMiniType<Value>,
  maxBytes: number,
): Promise<Value | undefined> =>
  z.safeParse(schema, parseJson((await readBounded(path, maxBytes)) ?? "")).data;

export const writeJsonFile = (path: string, value: object): Promise<void> =>
  replaceFile(path, `${JSON.stringify(value)}\n`, 0o600);
