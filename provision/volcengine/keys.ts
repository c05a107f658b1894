// An access key with its secret, taken from named values.

import type { Environment } from "#provision/credentials.ts";
import { failure } from "#provision/errors.ts";

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretKey: string;
  /** Empty for permanent credentials. */
  readonly sessionToken: string;
  /** Milliseconds since 1970. Only temporary credentials expire. */
  readonly expires?: number;
  /** Where they were found, for messages. */
  readonly source: string;
}

export type KeyNames = readonly [key: string, secret: string, token?: string];

/** `undefined` when neither key nor secret is set. Throws `invalid-config` when only one is. */
export function keysIn(
  values: Environment,
  names: KeyNames,
  source: string,
): Credentials | undefined {
  const [key, secret] = names;
  const [accessKeyId = "", secretKey = "", sessionToken = ""] = names.map((name = "") =>
    values[name]?.trim(),
  );
  if (accessKeyId === "" && secretKey === "") return undefined;
  if (accessKeyId !== "" && secretKey !== "")
    return { accessKeyId, secretKey, sessionToken, source };
  const [set, unset] = accessKeyId === "" ? [secret, key] : [key, secret];
  throw failure(
    "invalid-config",
    `${source}: ${set} is set and ${unset} is not`,
    "set both, or neither",
  );
}
