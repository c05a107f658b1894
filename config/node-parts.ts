// What makes up a node. Takeover, standbys and `backup` read these tables. Their types make each new path, field and record choose a row.

import { isDeepStrictEqual } from "node:util";
import type { LedgerRecord } from "#core/ledger/record.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { readBounded } from "#state/read-bounded.ts";
import { replaceFile } from "#state/replace-file.ts";
import type { Config } from "./load.ts";
import { type SettingName, settings } from "./schema.ts";

/**
 * - `copied`: a backup and a replacement both get it as it is.
 * - `rebuilt`: a backup holds it; a replacement makes its own from the store and its machine.
 * - `none`: it belongs to a boot or a process, or is derived from the others.
 */
type Part = "copied" | "rebuilt" | "none";

export const PATH_PARTS = {
  poolFile: "rebuilt",
  ledgerPath: "rebuilt",
  guardsPath: "copied",
  guestMtuPath: "copied",
  additionalMacsPath: "copied",
  leaseFile: "none",
  historyPath: "none",
  hostsPath: "none",
  spoolPath: "none",
  nodeMemoryPath: "none",
  provisioningLockPath: "none",
  brokerLockPath: "none",
} as const satisfies Record<
  Extract<keyof Config, `${string}Path`> | "poolFile" | "leaseFile",
  Part
>;

export const POOL_PARTS = {
  dnsServers: "copied",
  dropCIDRs: "copied",
  dropInternalAccess: "copied",
  ipv6DropInbound: "copied",
  ipv6AllowGaps: "copied",
  manageIptables: "copied",
  makeDefault: "copied",
  platform: "rebuilt",
  nodeName: "rebuilt",
  subnet: "rebuilt",
  gateway: "rebuilt",
  ipv6Prefix: "rebuilt",
  ips: "rebuilt",
  invalidIps: "rebuilt",
  away: "rebuilt",
  blocks: "rebuilt",
  primaryNIC: "rebuilt",
  secondaryNICs: "rebuilt",
  eniIDs: "rebuilt",
  subnetID: "rebuilt",
  aliasRangeName: "rebuilt",
  updatedAt: "rebuilt",
  extra: "rebuilt",
} as const satisfies Record<keyof PoolFile, Part>;

export const RECORD_PARTS: Readonly<Record<LedgerRecord["kind"], Part>> = {
  reservation: "copied",
  vm: "copied",
  lease: "rebuilt",
  affinity: "rebuilt",
  tombstone: "rebuilt",
  cursor: "rebuilt",
  meta: "rebuilt",
};

type Copied<Table> = {
  [Key in keyof Table]: Table[Key] extends "copied" ? Key : never;
}[keyof Table];
const copiedOf = <Table extends object>(table: Table): readonly Copied<Table>[] =>
  Object.keys(table).filter(
    (key): key is string & Copied<Table> => Reflect.get(table, key) === "copied",
  );

/** The setting behind each copied field of pool.json. */
const CHOICES = {
  dnsServers: "dns",
  dropCIDRs: "dropCidr",
  dropInternalAccess: "dropInternalAccess",
  ipv6DropInbound: "ipv6DropInbound",
  ipv6AllowGaps: "ipv6AllowGap",
  manageIptables: "manageIptables",
  makeDefault: "makeDefault",
} as const satisfies Record<Copied<typeof POOL_PARTS>, keyof Config>;

/** Settings that describe the machine or its process, and not the node. A replacement has its own. */
const OF_MACHINE: readonly SettingName[] = [
  "platform",
  "nodeName",
  "stateDir",
  "leaseFile",
  "socket",
  "controlSocket",
  "cniConfDir",
  "cniBinDir",
  "store",
];

/** Settings that the node remembers in guards.json, which is copied. */
const IN_GUARDS: readonly SettingName[] = [
  "guestIsolation",
  "guestMacCheck",
  "allowMetadata",
  "metadataAddress",
];

/**
 * Every other setting of the broker, so that a new one cannot be missed. They stand in the operator's config file, so a difference
 * is only reported. Their values go to the store: a setting that can hold a secret belongs in {@link OF_MACHINE}.
 */
const COMPARED = Object.keys(settings)
  .filter((name): name is SettingName => name in settings)
  .filter((name) => settings[name].usedBy.some((command) => command === "daemon"))
  .filter((name) => ![...OF_MACHINE, ...IN_GUARDS, ...Object.values(CHOICES)].includes(name));

const MAX_FILE = 4 * 2 ** 20;

/** The copied parts outside the ledger, as JSON. */
export interface NodeSetup {
  readonly choices: Readonly<Record<string, unknown>>;
  readonly settings: Readonly<Record<string, unknown>>;
  /** Texts, by the name of their path. */
  readonly files: Readonly<Record<string, string>>;
}

export async function readNodeSetup(config: Config, pool: PoolFile): Promise<NodeSetup> {
  const files: Record<string, string> = {};
  for (const name of copiedOf(PATH_PARTS)) {
    const text = await readBounded(config[name], MAX_FILE);
    if (text !== undefined) files[name] = text;
  }
  return {
    choices: Object.fromEntries(copiedOf(POOL_PARTS).map((key) => [key, pool[key]])),
    settings: Object.fromEntries(COMPARED.map((name) => [name, config[name] ?? null])),
    files,
  };
}

/** A file that this machine has already stays. */
export async function writeNodeFiles(config: Config, { files }: NodeSetup): Promise<void> {
  for (const name of copiedOf(PATH_PARTS)) {
    const text = files[name];
    if (text !== undefined && (await readBounded(config[name], MAX_FILE)) === undefined)
      await replaceFile(config[name], text, 0o600);
  }
}

/** The settings with the node's choices, where this machine names none itself. Throws for a value that the setting does not take. */
export function withChoices(config: Config, { choices }: NodeSetup): Config {
  return copiedOf(POOL_PARTS).reduce((before, key): Config => {
    const name = CHOICES[key];
    if (choices[key] === undefined || before.sources[name] !== "default") return before;
    const value = settings[name].schema.parse(choices[key]);
    return { ...before, [name]: value, sources: { ...before.sources, [name]: "flag" } };
  }, config);
}

/** `pool` with the choices of `other`. */
export const withChoicesOf = (pool: PoolFile, other: PoolFile): PoolFile => ({
  ...pool,
  ...Object.fromEntries(copiedOf(POOL_PARTS).map((key) => [key, other[key]])),
});

/** One line for each setting in which this machine differs from the node. Without `pool`, the choices in `config` count. */
export function setupDifferences(config: Config, setup: NodeSetup, pool?: PoolFile): string[] {
  const rows = [
    ...copiedOf(POOL_PARTS).map((key) => ({
      key: settings[CHOICES[key]].key,
      was: setup.choices[key],
      is: pool === undefined ? config[CHOICES[key]] : pool[key],
    })),
    ...COMPARED.map((name) => ({
      key: settings[name].key,
      was: setup.settings[name],
      is: config[name],
    })),
  ];
  return rows
    .filter(({ was, is }) => was !== undefined && !isDeepStrictEqual(was, is ?? null))
    .map(
      ({ key, was, is }) =>
        `the node had ${key} ${JSON.stringify(was)}; this machine has ${JSON.stringify(is ?? null)}`,
    );
}
