// Reads credentials from the files of Volcengine's command line, its SDKs and the Go version.

import { join } from "node:path";
import * as z from "zod/mini";
import { parseJson } from "#core/parse-json.ts";
import type { Environment } from "#provision/credentials.ts";
import { failure, reasonOf } from "#provision/errors.ts";
import { readBounded } from "#state/read-bounded.ts";
import { type Credentials, keysIn } from "./keys.ts";

/** Keys, or the name of the instance role to use. An empty name means the instance's only role. */
type FileCredentials = Credentials | { readonly role: string };
type Parser = (content: string, path: string, profile: string) => FileCredentials | undefined;

/** Keys outside any profile belong to this one. */
const DEFAULT = "default";
const MAX_BYTES = 64 * 1_024;
/** `sts-expiration` is in seconds below this value, and in milliseconds above it. */
const SECONDS_BELOW = 100_000_000_000;

const text = z._default(z.string(), "");
const configFile = z.object({
  current: text,
  profiles: z.nullish(z.record(z.string(), z.unknown())),
  access_key_id: text,
  secret_access_key: text,
  session_token: text,
});
const profileEntry = z.object({
  mode: text,
  "access-key": text,
  "secret-key": text,
  "session-token": text,
  "sts-expiration": z._default(z.number(), 0),
  "role-name": text,
});
const olderSdkFile = z.object({ VOLC_ACCESSKEY: text, VOLC_SECRETKEY: text });

/** The first file that has credentials wins; with VOLCENGINE_PROFILE, only that profile counts. Throws `invalid-config` for a file that cannot be used. */
export async function readCredentialFiles(
  environment: Environment,
  home: string,
): Promise<FileCredentials | undefined> {
  const files: readonly (readonly [string, Parser])[] = [
    [
      environment["VOLCENGINE_CLI_CONFIG_FILE"] || join(home, ".volcengine/config.json"),
      parseConfig,
    ],
    [join(home, ".volcengine/credentials"), parseIni],
    [join(home, ".volc/config"), parseOlderSdk],
  ];
  const profile = environment["VOLCENGINE_PROFILE"]?.trim() ?? "";
  for (const [path, parse] of files) {
    const content = await readBounded(path, MAX_BYTES).catch((thrown: unknown) => {
      throw unusable(path, reasonOf(thrown));
    });
    if (content === undefined) continue;
    const found = parse(content, path, profile);
    if (found !== undefined) return found;
  }
  if (isDefault(profile)) return undefined;
  throw failure(
    "invalid-config",
    `there is no profile ${profile} with credentials in ${files
      .slice(0, 2)
      .map(([path]) => path)
      .join(" or ")}`,
    "correct VOLCENGINE_PROFILE, or unset it",
  );
}

/** The Go version's flat keys, or a profile of `ve configure`. */
function parseConfig(content: string, path: string, wanted: string): FileCredentials | undefined {
  const { current, profiles, ...flat } = checked(configFile, parseJson(content), path);
  const flatKeys = keysIn(flat, ["access_key_id", "secret_access_key", "session_token"], path);
  const name = wanted || (flatKeys === undefined ? current : "");
  if (!profiles || !Object.hasOwn(profiles, name)) {
    if (wanted === "" && name !== "" && Object.keys(profiles ?? {}).length > 0)
      throw unusable(path, `it has no profile ${name}`, "name another with VOLCENGINE_PROFILE");
    return isDefault(wanted) ? flatKeys : undefined;
  }
  const { "sts-expiration": expiry, ...profile } = checked(profileEntry, profiles[name], path);
  const mode = profile.mode.toLowerCase();
  if (mode === "ecsrole") return { role: profile["role-name"] };
  if (!["", "ak", "sts"].includes(mode))
    throw unusable(
      path,
      `profile ${name} has the unsupported mode ${profile.mode}`,
      "use a profile of mode ak, sts or ecsrole",
    );
  const keys = keysIn(
    profile,
    ["access-key", "secret-key", "session-token"],
    `${path}, profile ${name}`,
  );
  if (keys === undefined || expiry === 0) return keys;
  return { ...keys, expires: expiry < SECONDS_BELOW ? expiry * 1_000 : expiry };
}

function parseIni(content: string, path: string, wanted: string): Credentials | undefined {
  const sections = new Map<string, Record<string, string>>();
  let section = DEFAULT;
  for (const line of content.split("\n")) {
    section = /^\s*\[([^\]]*)\]/.exec(line)?.[1]?.trim() ?? section;
    const [, key, value = ""] = /^\s*(\w+)\s*=\s*["']?([^\s"']*)/.exec(line) ?? [];
    if (key !== undefined)
      sections.set(section, { ...sections.get(section), [key.toLowerCase()]: value });
  }
  return keysIn(
    sections.get(wanted || DEFAULT) ?? {},
    ["volcengine_access_key_id", "volcengine_secret_access_key", "volcengine_session_token"],
    path,
  );
}

const parseOlderSdk: Parser = (content, path, wanted) =>
  isDefault(wanted)
    ? keysIn(
        checked(olderSdkFile, parseJson(content), path),
        ["VOLC_ACCESSKEY", "VOLC_SECRETKEY"],
        path,
      )
    : undefined;

const isDefault = (profile: string): boolean => profile === "" || profile === DEFAULT;

/** The error names the key and never quotes the file, which holds secrets. */
function checked<Output>(schema: z.ZodMiniType<Output>, json: unknown, path: string): Output {
  const result = schema.safeParse(json);
  if (result.success) return result.data;
  const key = result.error.issues[0]?.path.join(".") || "its content";
  throw unusable(path, `${key} has the wrong type, or it is no JSON`);
}

const unusable = (path: string, reason: string, hint = "correct the file"): Error =>
  failure("invalid-config", `cannot use the credentials in ${path}: ${reason}`, hint);
