// Who calls Volcengine: keys of the environment, of the user's files, or of the instance's role.

import { type Environment, findCredentials } from "#provision/credentials.ts";
import { failure } from "#provision/errors.ts";
import type { Timing } from "#provision/retry.ts";
import { readCredentialFiles } from "./credential-files.ts";
import { type Credentials, type KeyNames, keysIn } from "./keys.ts";

export interface CredentialSource {
  /** Fetches temporary ones anew before they expire. Throws `cloud-denied` when there are none. */
  current(signal: AbortSignal): Promise<Credentials>;
  /** Forgets what was fetched, after the cloud has refused it; false when nothing else can be had. */
  renew(): boolean;
}

export interface CredentialOptions {
  readonly environment: Environment;
  /** The folder that holds `.volcengine`. */
  readonly home: string;
  /** Those of the instance's role; `undefined`: it has none. */
  readonly role: (signal: AbortSignal, name: string) => Promise<Credentials | undefined>;
  readonly timing: Pick<Timing, "now">;
}

/** Temporary credentials are fetched anew this long before they expire. */
const FRESH_MS = 5 * 60_000;

/** The spellings of the Go version, the vendor's tools and its older SDKs. */
const VARIABLES: readonly KeyNames[] = [
  ["VOLCENGINE_ACCESS_KEY_ID", "VOLCENGINE_SECRET_ACCESS_KEY", "VOLCENGINE_SESSION_TOKEN"],
  ["VOLCENGINE_ACCESS_KEY", "VOLCENGINE_SECRET_KEY", "VOLCENGINE_SESSION_TOKEN"],
  ["VOLCSTACK_ACCESS_KEY_ID", "VOLCSTACK_SECRET_ACCESS_KEY", "VOLCSTACK_SESSION_TOKEN"],
  ["VOLCSTACK_ACCESS_KEY", "VOLCSTACK_SECRET_KEY", "VOLCSTACK_SESSION_TOKEN"],
  ["VOLC_ACCESSKEY", "VOLC_SECRETKEY", "VOLC_SESSION_TOKEN"],
];

export function openCredentials(options: CredentialOptions): CredentialSource {
  const { timing } = options;
  let found: Credentials | undefined;
  return {
    async current(signal) {
      if (found !== undefined && (found.expires ?? Infinity) - FRESH_MS > timing.now())
        return found;
      return (found = await find(options, signal));
    },
    renew() {
      const temporary = found?.expires !== undefined;
      found = undefined;
      return temporary;
    },
  };
}

function find(options: CredentialOptions, signal: AbortSignal): Promise<Credentials> {
  const { environment, home, role, timing } = options;
  const forbidsRole = /^(true|1)$/i.test(environment["VOLCENGINE_ECS_METADATA_DISABLED"] ?? "");
  let roleName = environment["VOLCENGINE_ECS_METADATA"] ?? "";
  return findCredentials({
    cloud: "Volcengine",
    environment: async () =>
      VARIABLES.values()
        .map((names) => keysIn(environment, names, `the environment (${names[0]})`))
        .find((keys) => keys !== undefined),
    async file() {
      const found = await readCredentialFiles(environment, home);
      if (found === undefined || "role" in found) {
        roleName ||= found?.role ?? "";
        return undefined;
      }
      if ((found.expires ?? Infinity) > timing.now()) return found;
      throw failure(
        "cloud-denied",
        `the credentials from ${found.source} have expired`,
        "log in again, or check this machine's clock",
      );
    },
    machine: async () => (forbidsRole ? undefined : role(signal, roleName)),
    hint: `set VOLCENGINE_ACCESS_KEY_ID and VOLCENGINE_SECRET_ACCESS_KEY, write them to ~/.volcengine/config.json (docs/reference/volcengine.md), or ${forbidsRole ? "unset VOLCENGINE_ECS_METADATA_DISABLED to allow the instance's" : "give the instance a"} role`,
  });
}
