// Chooses the guard settings of VM ports, and stores them in guards.json so that a node keeps them without flags.

import { existsSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod/mini";
import { parseIp } from "#core/address/address.ts";
import { BrokerError, asError, hasCode } from "#core/errors.ts";
import { readBounded } from "#state/read-bounded.ts";
import { replaceFile } from "#state/replace-file.ts";
import { readJsonFile } from "#state/json-file.ts";
import { type GuestChecks, guestNetwork } from "./conflist.ts";
import { MAX_CONFLIST_BYTES } from "./write.ts";

export interface GuardSettings extends GuestChecks {
  /** No broker has served here yet, so running VMs may hold addresses that the ledger lacks. */
  readonly firstTakeover: boolean;
  /** Isolation spares the ports that the Go version did not isolate. It ends when the operator chooses an isolation. */
  readonly plainPortsOpen?: true | undefined;
  /** Undefined on an upgraded node until the operator decides. VMs then reach the metadata server. */
  readonly allowMetadata: boolean | undefined;
  /** Absent: the platform's addresses. */
  readonly metadataAddress?: string[] | undefined;
  /** Before release 0.2.0, only pool.json set the drop rules. They stay in force until the settings agree with it. */
  readonly keepsPoolDrops?: true | undefined;
}

export type GuardConfig = {
  readonly [Check in keyof GuestChecks]: GuestChecks[Check] | undefined;
} & Partial<Pick<GuardSettings, "allowMetadata" | "metadataAddress">> & {
    readonly [Path in GuardPath]: string;
  };
type GuardPath =
  | "cniConfDir"
  | "guardsPath"
  | "ledgerPath"
  | "nodeMemoryPath"
  | "guestMtuPath"
  | "hostsPath";

/** The settings that guards.json remembers, with a new node's values. */
export const NEW_NODE = {
  guestIsolation: true,
  guestMacCheck: true,
  allowMetadata: false,
  metadataAddress: undefined,
} as const;

const MAX_BYTES = 4_096;

const isSet = z.pipe(
  z.optional(z.unknown()),
  z.transform((value) => value === true || undefined),
);
/** The keys of guards.json, in the order in which they are written. */
const schema = z.object({
  guestIsolation: z.union([z.boolean(), z.literal("strict")]),
  guestMacCheck: z.boolean(),
  firstTakeover: z.catch(z.boolean(), false),
  allowMetadata: z.optional(z.boolean()),
  metadataAddress: z.optional(z.array(z.string().check(z.refine(parseIp)))),
  plainPortsOpen: isSet,
  keepsPoolDrops: isSet,
});

const damaged = (path: string, why: string): BrokerError =>
  new BrokerError("invalid-config", `${path} is damaged: ${why}`, {
    hint: `put the guest-isolation, guest-mac-check, allow-metadata and metadata-address that you had chosen into the config file, delete ${path}, then start the broker`,
  });

const readStored = (path: string): Promise<z.output<typeof schema> | undefined> =>
  readJsonFile(
    path,
    schema,
    MAX_BYTES,
    () => new Error("it must be JSON with valid guard settings"),
  ).catch((thrown: unknown) => {
    throw hasCode(thrown, "EACCES") ? thrown : damaged(path, asError(thrown).message);
  });

/** Brokers before release 0.2.0 wrote neither file. */
const hasLaterFiles = ({ guestMtuPath, hostsPath }: GuardConfig): boolean =>
  [guestMtuPath, hostsPath].some(existsSync);

/** Flags come first, then guards.json, then the conflist of an earlier version. A new node gets both guards. */
export async function chooseGuestChecks(config: GuardConfig): Promise<GuardSettings> {
  const before = (await readStored(config.guardsPath)) ?? (await inherited(config));
  const isEarlier = before.allowMetadata === undefined && !hasLaterFiles(config);
  return {
    guestIsolation: config.guestIsolation ?? before.guestIsolation,
    guestMacCheck: config.guestMacCheck ?? before.guestMacCheck,
    firstTakeover: before.firstTakeover,
    plainPortsOpen: config.guestIsolation === undefined ? before.plainPortsOpen : undefined,
    allowMetadata: config.allowMetadata ?? before.allowMetadata,
    metadataAddress: config.metadataAddress ?? before.metadataAddress,
    keepsPoolDrops: before.keepsPoolDrops ?? (isEarlier || undefined),
  };
}

/** Call it before the ledger is created and before the conflist is rewritten: both change what would be inherited. */
export async function storeGuestChecks(path: string, settings: GuardSettings): Promise<void> {
  const text = `${JSON.stringify(settings, Object.keys(schema.shape), 2)}\n`;
  if ((await readBounded(path, MAX_BYTES)) !== text) await replaceFile(path, text, 0o644);
}

/** The flags that give a broker these settings without guards.json. */
export const guardFlags = (settings: GuardSettings): string =>
  [
    `--guest-isolation=${settings.guestIsolation}`,
    `--guest-mac-check=${settings.guestMacCheck}`,
    `--allow-metadata=${settings.allowMetadata ?? true}`,
    ...(settings.metadataAddress ?? []).map((address) => `--metadata-address=${address}`),
  ].join(" ");

async function inherited(config: GuardConfig): Promise<GuardSettings> {
  const { cniConfDir, ledgerPath, nodeMemoryPath } = config;
  const firstTakeover = !existsSync(ledgerPath) && !existsSync(nodeMemoryPath);
  const plugin = await readBridgePlugin(join(cniConfDir, guestNetwork.fileName));
  // Only an upgrade leaves the metadata server open. The loss of guards.json must not open it.
  const allowMetadata = firstTakeover || hasLaterFiles(config) ? NEW_NODE.allowMetadata : undefined;
  if (plugin === undefined) return { ...NEW_NODE, firstTakeover, allowMetadata };
  const { portIsolation, macspoofchk } = plugin;
  // Earlier versions wrote `macspoofchk: true` or left it out. False is ours, and means that the broker does the check.
  const isFromGo = firstTakeover && macspoofchk !== false;
  const guestIsolation = portIsolation === true && (isFromGo ? "strict" : true);
  return {
    guestIsolation,
    plainPortsOpen: guestIsolation === "strict" || undefined,
    guestMacCheck: macspoofchk !== undefined,
    firstTakeover,
    allowMetadata: isFromGo ? undefined : allowMetadata,
  };
}

/** Undefined if the file is missing or damaged. The broker writes it again and reports if it cannot. */
async function readBridgePlugin(path: string): Promise<Record<string, unknown> | undefined> {
  const conflist = z.object({ plugins: z.array(z.catch(z.looseObject({}), {})) });
  const found = await readJsonFile(path, conflist, MAX_CONFLIST_BYTES).catch(() => undefined);
  return found?.plugins.find((plugin) => plugin["type"] === "bridge");
}
