// pool.json: the node's pool as provisioning left it, readable by the Go version and back.

import * as z from "zod/mini";
import { PLATFORMS, type Platform } from "#core/platforms.ts";
import { type Ip, parseIp } from "#core/address/address.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { firstFew } from "#core/first-few.ts";
import { subnetFault } from "#core/address/node-subnet.ts";
import { containsIp, formatPrefix, parsePrefix, prefixSize } from "#core/address/prefix.ts";
import { parseIpv6Prefix } from "#core/address/twin.ts";
import { isJsonObject, keyNormalizer } from "#core/written-values.ts";
import { type PoolBlock, blocksFault } from "./pool-blocks.ts";
import { readBounded } from "./read-bounded.ts";
import { replaceFile } from "./replace-file.ts";

/** A whole-subnet pool of platform `local` with more addresses than this leaves `ips` out of the file. */
export const LISTED_ADDRESSES_LIMIT = 4_096;
const MODE = 0o600;
/** 65,536 listed addresses take 1.2 MB; what is larger was not written by us. */
const MAX_BYTES = 8 * 1_024 * 1_024;
/** Faults told in one message. */
const MAX_FAULTS_TOLD = 5;
/** Network, broadcast and gateway. */
const NEVER_POOLED = 3n;

/** The pool as commands and broker read it. Lists and texts that the file lacks are empty. */
export interface PoolFile {
  readonly platform: Platform;
  readonly nodeName: string;
  /** CIDR notation. */
  readonly subnet: string;
  readonly gateway: Ip;
  /** CIDR notation; absent: IPv6 is off. Older releases keep the key and ignore it. */
  readonly ipv6Prefix?: string | undefined;
  readonly ipv6DropInbound?: boolean | undefined;
  /** The values of `ipv6-allow-gap`. */
  readonly ipv6AllowGaps?: readonly string[] | undefined;
  readonly primaryNIC: string;
  readonly secondaryNICs: readonly string[];
  /** The pool's addresses; `undefined`: every address of the subnet (platform `local` only). */
  readonly ips: readonly Ip[] | undefined;
  /** Entries of `ips` that are not addresses. They are skipped, as in the Go version, and written back. */
  readonly invalidIps?: readonly string[];
  /** Addresses of the subnet that have gone to other nodes: a store that was put back may not know of them. */
  readonly away: readonly Ip[];
  /** Beside the subnet; the Go version knows none of them. */
  readonly blocks: readonly PoolBlock[];
  readonly eniIDs: readonly string[];
  readonly subnetID: string;
  readonly aliasRangeName: string;
  /** As written: one that is no address is told to nobody. */
  readonly dnsServers: readonly string[];
  readonly dropInternalAccess: boolean;
  /** CIDR notation. */
  readonly dropCIDRs: readonly string[];
  /** RFC 3339, UTC. */
  readonly updatedAt: string;
  /** adopt's choice; `undefined`: as the Go daemon. */
  readonly manageIptables: boolean | undefined;
  /** The operator agrees that our network is the container runtime's default; `undefined`: nobody was asked. */
  readonly makeDefault: boolean | undefined;
  /** Keys that this version does not know, and provisioning's own: written back as they were read. */
  readonly extra: Readonly<Record<string, unknown>>;
}

/** What a pool has that nothing was learned about yet. */
export const blankPool = {
  primaryNIC: "",
  secondaryNICs: [],
  ips: [],
  away: [],
  blocks: [],
  eniIDs: [],
  subnetID: "",
  aliasRangeName: "",
  manageIptables: undefined,
  makeDefault: undefined,
  extra: {},
} as const satisfies Partial<PoolFile>;

const text = z._default(z.string(), "");
const address = z.pipe(
  z.string(),
  z.transform((value, context): Ip => {
    const parsed = parseIp(value);
    if (parsed !== undefined) return parsed;
    context.issues.push({
      code: "custom",
      input: value,
      message: `${JSON.stringify(value)} is not an IP address`,
    });
    return z.NEVER;
  }),
);
const prefix = z
  .string()
  .check(z.refine((value) => parsePrefix(value) !== undefined, "not a range in CIDR notation"));
const subnet = prefix.check(
  z.superRefine((value, context) => {
    const parsed = parsePrefix(value);
    const fault = parsed === undefined ? undefined : subnetFault(parsed);
    if (fault !== undefined)
      context.addIssue({ code: "custom", message: `${value} ${fault.reason}` });
  }),
);
const ipv6Prefix = z.pipe(
  z.string(),
  z.transform((value, context): string => {
    const parsed = parseIpv6Prefix(value);
    if (typeof parsed !== "string") return formatPrefix(parsed);
    context.issues.push({ code: "custom", input: value, message: `${value} ${parsed}` });
    return z.NEVER;
  }),
);
/** Interfaces' names become parts of paths under /proc/sys: only what Linux takes for one. */
const nic = z
  .string()
  .check(z.regex(/^(?!\.{1,2}$)[^\s/:]{0,15}$/, "not the name of a network interface"));
/** The Go version writes `null` for a list without elements. */
const list = <Item extends z.core.SomeType>(item: Item) =>
  z.pipe(
    z.optional(z.nullable(z.array(item))),
    z.transform((items) => items ?? []),
  );

/**
 * Releases before 0.2.0 ignore `away` for a block without a list, and would allocate those addresses again. They refuse a file whose
 * `away` has this entry, and print it.
 */
const OLD_RELEASE_GUARD =
  "addresses have moved to other nodes: move them home with cocoon-net 0.2.0 before you go back";
/** Releases up to 0.3.0 ignore `ipv6DropInbound`, and would accept every connection from outside. They refuse this entry too. */
const INBOUND_GUARD =
  "0.3.0 lacks ipv6-drop-inbound and would open every VM over IPv6: add your own ip6tables rule, then delete this entry";
const withoutGuard = (entries: string[]): string[] =>
  entries.filter((entry) => entry !== OLD_RELEASE_GUARD && entry !== INBOUND_GUARD);

const dropsInbound = (pool: PoolFile): boolean =>
  pool.ipv6DropInbound === true && pool.ipv6Prefix !== undefined && pool.manageIptables !== false;

function guardedAway(pool: PoolFile): readonly string[] {
  const { subnet: first, ips, blocks, away } = pool;
  const unlisted = [{ subnet: first, ips }, ...blocks].flatMap((block) =>
    block.ips === undefined ? (parsePrefix(block.subnet) ?? []) : [],
  );
  const isIgnored = away.some((ip) => unlisted.some((block) => containsIp(block, ip)));
  return [
    ...away,
    ...(isIgnored ? [OLD_RELEASE_GUARD] : []),
    ...(dropsInbound(pool) ? [INBOUND_GUARD] : []),
  ];
}

const schema = z.object({
  platform: z.pipe(z.string().check(z.trim(), z.toLowerCase()), z.enum(PLATFORMS)),
  nodeName: text,
  subnet,
  gateway: address,
  primaryNIC: z._default(nic, ""),
  secondaryNICs: list(nic),
  ips: z.optional(z.array(z.string())),
  away: z.pipe(list(z.string()), z.pipe(z.transform(withoutGuard), z.array(address))),
  blocks: list(
    z.looseObject({
      subnet,
      gateway: address,
      ips: z.optional(z.array(address)),
      kept: z.optional(z.boolean()),
      draining: z.optional(z.boolean()),
    }),
  ),
  eniIDs: list(z.string()),
  subnetID: text,
  aliasRangeName: text,
  dnsServers: list(z.string()),
  dropInternalAccess: z._default(z.boolean(), false),
  dropCIDRs: list(prefix),
  updatedAt: text,
  manageIptables: z.optional(z.boolean()),
  makeDefault: z.optional(z.boolean()),
  ipv6Prefix: z.optional(ipv6Prefix),
  ipv6DropInbound: z.optional(z.boolean()),
  ipv6AllowGaps: z.optional(z.array(z.string())),
});
export const knownKeys: ReadonlySet<string> = new Set(Object.keys(schema.shape));
const normalizeKeys = keyNormalizer(knownKeys);

/** The file's content; `undefined` when there is no file. Throws a BrokerError (`invalid-config`, `system-failure`). */
export async function readPoolFile(path: string): Promise<PoolFile | undefined> {
  const content = await readBounded(path, MAX_BYTES).catch((thrown: unknown) => {
    throw failure("read", path, thrown);
  });
  if (content === undefined) return undefined;
  if (lastRead?.content !== content) lastRead = { content, file: parsePoolFile(content, path) };
  return lastRead.file;
}

/** A start reads the file three times, and it may list thousands of addresses. */
let lastRead: { readonly content: string; readonly file: PoolFile } | undefined;

/** Reads the text of a pool file; `path` is for messages. */
export function parsePoolFile(json: string, path: string): PoolFile {
  const content: unknown = asGoReadsIt(parseJson(json, path));
  const parsed = schema.safeParse(content);
  if (!parsed.success) throw invalid(path, tell(parsed.error.issues));
  const fault = blocksFault(parsed.data.subnet, parsed.data.blocks);
  if (fault !== undefined) throw invalid(path, `blocks: ${fault}`);
  const { ips: listed, manageIptables, makeDefault, ...known } = parsed.data;
  const ips = listed?.flatMap((entry) => parseIp(entry) ?? []);
  const invalidIps =
    ips?.length === listed?.length
      ? undefined
      : listed?.filter((entry) => parseIp(entry) === undefined);
  const others = Object.entries(content ?? {}).filter(([key]) => !knownKeys.has(key));
  const implied = known.platform === "local" ? undefined : [];
  const extra = Object.fromEntries(others);
  return {
    ...known,
    ips: ips ?? implied,
    manageIptables,
    makeDefault,
    extra,
    ...(invalidIps && { invalidIps }),
  };
}

/** Go's encoding/json matches keys in any letter case, and treats null as an absent value. */
function asGoReadsIt(content: unknown): unknown {
  if (!isJsonObject(content)) return content;
  const entries = Object.entries(normalizeKeys(content));
  return Object.fromEntries(
    entries.filter(([key, value]) => value !== null || !knownKeys.has(key)),
  );
}

/** Replaces the file atomically, with fsync of file and folder. Throws a BrokerError (`system-failure`). */
export async function writePoolFile(path: string, pool: PoolFile): Promise<void> {
  try {
    await replaceFile(path, formatPoolFile(pool), MODE);
  } catch (thrown) {
    throw failure("write", path, thrown);
  }
}

/** The file's text: our keys in the order of the spec, then the others. */
export function formatPoolFile(pool: PoolFile): string {
  const { extra, invalidIps = [], ...known } = pool;
  const ips = listedAddresses(pool);
  // JSON leaves out what is undefined.
  const unlessEmpty = <Item>(items: readonly Item[]) => (items.length === 0 ? undefined : items);
  const [away, blocks] = [unlessEmpty(guardedAway(pool)), unlessEmpty(pool.blocks)];
  const listed = { ...known, ips: ips && [...ips, ...invalidIps], away, blocks };
  return `${JSON.stringify({ ...ordered(listed), ...extra }, undefined, 2)}\n`;
}

/** The addresses as the file lists them; `undefined` where the subnet says all that a list would. */
export function listedAddresses({ platform, subnet, ips }: PoolFile): PoolFile["ips"] {
  const block = parsePrefix(subnet);
  if (platform !== "local" || ips === undefined || block === undefined) return ips;
  const isWhole = BigInt(ips.length) >= prefixSize(block) - NEVER_POOLED;
  return isWhole && ips.length > LISTED_ADDRESSES_LIMIT ? undefined : ips;
}

function ordered(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(
    [...knownKeys].filter((key) => key in fields).map((key) => [key, fields[key]]),
  );
}

function parseJson(content: string, path: string): unknown {
  try {
    // A reviver makes parsing several times slower.
    return JSON.parse(content, /[:,[]\s*-?\d{16}/.test(content) ? keepLongInteger : undefined);
  } catch (thrown) {
    throw invalid(path, `it is not JSON (${toBrokerError(thrown).message})`);
  }
}

/** Another program's field may hold a 64-bit ID. As a number, it would be written back with other digits. */
function keepLongInteger(_key: string, value: unknown, context?: { source?: string }): unknown {
  if (typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
  // TypeScript's libraries lack JSON.rawJSON.
  return (JSON as JSON & { rawJSON(text: unknown): unknown }).rawJSON(context?.source);
}

function tell(issues: readonly z.core.$ZodIssue[]): string {
  const told = issues.map((issue) => {
    const key = issue.path.join(".");
    return key === "" ? reasonOf(issue) : `${key}: ${reasonOf(issue)}`;
  });
  return firstFew(told, MAX_FAULTS_TOLD).join("; ");
}

function reasonOf(issue: z.core.$ZodIssue): string {
  if (issue.code === "invalid_type") return `must be of type ${issue.expected}`;
  if (issue.code === "invalid_value") return `must be one of ${issue.values.join(", ")}`;
  return issue.message;
}

function invalid(path: string, reason: string): BrokerError {
  const hint = `correct the file, or move it away and create a new one with cocoon-net adopt or cocoon-net init`;
  return new BrokerError("invalid-config", `cannot use ${path}: ${reason}`, { hint });
}

function failure(action: string, path: string, thrown: unknown): BrokerError {
  const reason = toBrokerError(thrown).message;
  const hint = `check owner, mode and free space of ${path} and its folder; --state-dir names another one`;
  return new BrokerError("system-failure", `cannot ${action} ${path}: ${reason}`, {
    hint,
    cause: thrown,
  });
}
