// What a setting is, and the kinds of value that settings have.

import * as z from "zod/mini";
import { parseIp, withoutLength } from "#core/address/address.ts";
import { hasHostBits, isSingle, parsePrefix } from "#core/address/prefix.ts";

/** Commands about this node. */
export const nodeCommands = [
  "init",
  "adopt",
  "takeover",
  "daemon",
  "status",
  "teardown",
  "conflist",
  "doctor",
  "fsck",
  "backup",
  "restore",
  "install",
  "leases",
  "reserve",
  "vm",
  "why",
  "events",
  "pool",
  "config",
] as const;
/** Commands that ask the server of pools and claims. */
export const serverCommands = [
  "apply",
  "get",
  "describe",
  "delete",
  "pools",
  "claims",
  "allocations",
  "claim",
  "release",
] as const;
/** Commands that speak with the central store alone. */
const clusterCommands = ["cluster", "nodes", "node", "move", "reclaim", "store"] as const;
/** The commands that take settings. */
export const commandsWithSettings = [
  ...nodeCommands,
  ...clusterCommands,
  "serve",
  "kubeconfig",
  ...serverCommands,
] as const;
/** Commands that may speak with the central store. */
export const storeCommands = [
  "init",
  "adopt",
  "takeover",
  "daemon",
  "leases",
  "why",
  "events",
  ...clusterCommands,
  "serve",
] as const;
export type CommandWithSettings = (typeof commandsWithSettings)[number];

/** How a setting is written: a switch takes no value on the command line, a list may be repeated or joined by commas. A map has no flag, and is JSON in a variable. */
export type SettingKind = "text" | "number" | "switch" | "list" | "map";

export interface Setting<Schema extends z.ZodMiniType = z.ZodMiniType> {
  /** Name on the command line without its dashes; absent for what only file and environment can set. */
  readonly flag?: string;
  /** Key in the config file; a dot stands for a nested map. */
  readonly key: string;
  readonly kind: SettingKind;
  readonly schema: Schema;
  readonly meaning: string;
  /** The default in words, where it is not a fixed value. */
  readonly fallback?: string;
  readonly usedBy: readonly CommandWithSettings[];
  /** Other words for some of its values; a setting that has them does not mind capitals. */
  readonly synonyms?: Readonly<Record<string, string>>;
  /** Somebody may write a password into it, though none belongs there: no message repeats its value. */
  readonly isUntold?: true;
  /** What a value looks like, for help texts. */
  readonly placeholder?: string;
}

/** One that flag, variable and file know by the same name. */
export function setting<Schema extends z.ZodMiniType>(
  kind: SettingKind,
  key: string,
  schema: Schema,
  rest: Pick<Setting, "meaning" | "usedBy" | "fallback" | "placeholder" | "synonyms" | "isUntold">,
): Setting<Schema> {
  return { flag: key, key, kind, schema, ...rest };
}

export function fileOnly<Schema extends z.ZodMiniType>(
  kind: SettingKind,
  key: string,
  schema: Schema,
  meaning: string,
  fallback?: string,
): Setting<Schema> {
  return {
    key,
    kind,
    schema,
    meaning,
    usedBy: ["daemon"],
    ...(fallback === undefined ? {} : { fallback }),
  };
}

export const LIST_LIMIT = 256;

/** PATH_MAX in linux/limits.h. */
const MAX_PATH_LENGTH = 4096;

export const cidr = z.string().check(
  z.refine((text) => parsePrefix(text) !== undefined, "is not a CIDR such as 10.77.100.0/24"),
  z.refine((text) => parsePrefix(text) === undefined || !hasHostBits(text), "has host bits set"),
);
/** `10.0.0.2/24` and `10.0.0.2/32` become `10.0.0.2`. `10.0.0.0/24` names a range, and stays as it is. */
export const addressText = z.string().check(
  z.overwrite((text) => {
    const prefix = parsePrefix(text);
    const isAddress = prefix !== undefined && (isSingle(prefix) || hasHostBits(text));
    return isAddress ? withoutLength(text) : text;
  }),
);
export const ipAddress = addressText.check(
  z.refine((text) => parseIp(text) !== undefined, "is not an IP address"),
);
export const path = z
  .string()
  .check(
    z.refine(
      (text) => text.startsWith("/") && !text.includes("\0") && text.length <= MAX_PATH_LENGTH,
      "is not an absolute path",
    ),
  );
/** A server with TLS, or its socket on this machine. */
export const serverPlace = z
  .string()
  .check(
    z.refine(
      (text) => /^(https:\/\/[^/?#@\s]+\/?|\/[^\0]{1,107})$/.test(text),
      "is not https://host:port or the path of a socket",
    ),
  );
/** A project of the server's; `-` is the platform's own. */
export const projectName = z
  .string()
  .check(
    z.refine(
      (text) => /^(-|[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?)$/.test(text),
      "is not a project's name",
    ),
  );
/** IFNAMSIZ - 1 in linux/if.h. */
export const interfaceName = z
  .string()
  .check(
    z.refine(
      (text) => /^[^\s/:]{1,15}$/.test(text) && text !== "." && text !== "..",
      "is not the name of a network interface (1 to 15 characters)",
    ),
  );
export const listenAddress = z
  .string()
  .check(
    z.refine(
      (text) => text === "" || parseListen(text) !== undefined,
      "is not [host]:port, for example :9092 or 127.0.0.1:9092",
    ),
  );
export const plainName = z
  .string()
  .check(
    z.refine(
      (text) => /^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$/.test(text),
      "is not a name of letters, digits, dots and dashes",
    ),
  );
export const listOf = <Item extends z.ZodMiniType>(item: Item) =>
  z.array(item).check(z.maxLength(LIST_LIMIT, `has more than ${LIST_LIMIT} items`));
export const wholeNumber = (minimum: number, maximum: number) =>
  z
    .number()
    .check(
      z.refine(
        (value) => Number.isInteger(value) && value >= minimum && value <= maximum,
        `is not a whole number from ${minimum} to ${maximum}`,
      ),
    );
export const numberOr = <Word extends string>(word: Word, minimum: number, maximum: number) =>
  z.union(
    [z.literal(word), wholeNumber(minimum, maximum)],
    `is neither ${word} nor a whole number from ${minimum} to ${maximum}`,
  );
export const offByDefault = z._default(z.boolean(), false);

/** Environment variable of a setting: `COCOON_NET_` and the flag in capitals. */
export const variableOf = (setting: Setting): string =>
  `COCOON_NET_${setting.key
    .replaceAll(/([a-z])([A-Z])/g, "$1_$2")
    .replaceAll(/[.-]/g, "_")
    .toUpperCase()}`;

/** Reads `[host]:port` or a bare port; brackets around an IPv6 host; an empty host means every address. */
export function parseListen(text: string): { host: string; port: number } | undefined {
  const match = /^(?:\[([0-9a-fA-F:]+)\]:|([^:\s[\]]*):)?([0-9]{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  if (match === null || port > 65_535) return undefined;
  return { host: match[1] ?? match[2] ?? "", port };
}
