// The small JSON files of the state folder: each is read by its schema.

import * as z from "zod/mini";
import { asError } from "#core/errors.ts";
import { readBounded } from "./read-bounded.ts";
import { replaceFile } from "./replace-file.ts";

/** Undefined for a missing file. Without `refusal`, a damaged one counts as missing. Throws like {@link readBounded}. */
export async function readJsonFile<Value>(
  path: string,
  schema: z.ZodMiniType<Value>,
  maxBytes: number,
  refusal?: (fault: Error) => Error,
): Promise<Value | undefined> {
  const text = await readBounded(path, maxBytes);
  try {
    return text === undefined ? undefined : z.parse(schema, JSON.parse(text));
  } catch (thrown) {
    if (refusal !== undefined) throw refusal(asError(thrown));
    return undefined;
  }
}

export const writeJsonFile = (path: string, value: object): Promise<void> =>
  replaceFile(path, `${JSON.stringify(value)}\n`, 0o600);
