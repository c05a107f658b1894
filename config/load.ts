// Settings from flags, environment, file and defaults, merged once; the only reader of the process's environment.

import { hostname } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { env, pid } from "node:process";
import { parseEnv } from "node:util";
import * as z from "zod/mini";
import { BrokerError } from "#core/errors.ts";
import { parseJson } from "#core/parse-json.ts";
import { parseSeconds, parseSwitch } from "#core/written-values.ts";
import { readConfigFile, readSmallFile } from "./file.ts";
import { listItems } from "./list-items.ts";
import { checkDefaultPolicy } from "./policy-settings.ts";
import { unknownVariableWarnings } from "./unknown-variables.ts";
import { type Setting, variableOf } from "./value-kinds.ts";
import { type SettingName, type SettingValues, settings } from "./schema.ts";

export const DEFAULT_CONFIG_FILE = "/etc/cocoon-net/config.yaml";

export type Source = "flag" | "variable" | "file" | "guards.json" | "default";

export interface Config extends SettingValues {
  /** `--node-name` or the host name. */
  readonly nodeName: string;
  /** `--lease-file` or `leases.json` in the state folder. */
  readonly leaseFile: string;
  readonly poolFile: string;
  readonly ledgerPath: string;
  readonly historyPath: string;
  readonly spoolPath: string;
  /** Held while init, adopt or teardown changes the node. */
  readonly provisioningLockPath: string;
  /** Held by the broker of this state folder while it runs. */
  readonly brokerLockPath: string;
  /** What node set-up remembers so that teardown is exact. */
  readonly nodeMemoryPath: string;
  readonly guardsPath: string;
  readonly guestMtuPath: string;
  readonly additionalMacsPath: string;
  /** The folder of the hosts file. */
  readonly hostsPath: string;
  /** Of the server of pools and claims: tokens, certificates, the audit log. */
  readonly serveFolder: string;
  /** `--store`, or the server's own. */
  readonly serveStore: string;
  /** The file that was looked at; it need not exist unless `--config` named it. */
  readonly configFile: string;
  /** Where each setting's value came from. */
  readonly sources: Readonly<Record<SettingName, Source>>;
}

/** Flag values as the command line gives them: text, repeated text, or true for a switch; absent when not given. */
export type Flags = Readonly<Record<string, string | boolean | readonly string[] | undefined>>;

export interface ConfigInput {
  /** By setting name, plus `config` for the file's path. */
  readonly flags?: Flags;
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Text of the config file, or undefined when there is none. */
  readonly readFile?: (path: string) => string | undefined;
  readonly hostName?: string;
  /** Receives each unknown key of the file, and loading continues. Without it, the first unknown key is an error. */
  readonly onProblem?: (error: BrokerError) => void;
}

/** The config file that a flag or variable names. */
export const configFileOf = (
  flags: Flags,
  environment: ConfigInput["environment"] = env,
): string | undefined => textOf(flags["config"]) ?? textOf(environment["COCOON_NET_CONFIG"]);

/** Merges the four sources. Rejects with a BrokerError `invalid-config` that names the source and what was wrong with it. */
export async function loadConfig(input: ConfigInput = {}): Promise<Config> {
  const flags = input.flags ?? {};
  const environment = input.environment ?? env;
  const named = configFileOf(flags, environment);
  const configFile = named ?? DEFAULT_CONFIG_FILE;
  const file = await readConfigFile(
    configFile,
    named !== undefined,
    input.readFile ?? readSmallFile,
    input.onProblem,
  );
  const values: Record<string, unknown> = {};
  const sources: Record<string, Source> = {};
  const places: Record<string, string> = {};
  for (const [name, setting] of Object.entries<Setting>(settings)) {
    const given = firstGiven(name, setting, flags, environment, file, configFile);
    values[name] = checkValue(setting, given);
    sources[name] = given.source;
    places[name] = given.place;
  }
  // Every entry went through its own schema just above.
  const checked = values as unknown as SettingValues;
  checkDefaultPolicy(checked, places["vmPolicy"] ?? "");
  const inState = (leaf: string) => join(checked.stateDir, leaf);
  return {
    ...checked,
    nodeName: checked.nodeName ?? input.hostName ?? hostname(),
    leaseFile: checked.leaseFile ?? inState("leases.json"),
    poolFile: inState("pool.json"),
    ledgerPath: inState("ledger"),
    historyPath: inState("history"),
    spoolPath: inState("spool"),
    provisioningLockPath: inState("provisioning.lock"),
    brokerLockPath: inState("broker.lock"),
    nodeMemoryPath: inState("node.json"),
    guardsPath: inState("guards.json"),
    guestMtuPath: inState("vm-network-mtu"),
    additionalMacsPath: inState("additional-macs"),
    hostsPath: inState("hosts"),
    serveFolder: inState("serve"),
    serveStore: checked.store ?? `embedded:${inState("serve/store")}`,
    configFile,
    sources: sources as Record<SettingName, Source>,
  };
}

export const environmentWarnings = (): string => unknownVariableWarnings(env);

/** What systemd tells a service of type notify; undefined outside systemd. */
export function notifyEnvironment(
  environment: Readonly<Record<string, string | undefined>> = env,
): { socket: string; watchdogMicroseconds?: number } | undefined {
  const socket = environment["NOTIFY_SOCKET"];
  if (socket === undefined || socket === "") return undefined;
  const microseconds = Number(environment["WATCHDOG_USEC"] ?? "0");
  return microseconds > 0 && Number.isSafeInteger(microseconds)
    ? { socket, watchdogMicroseconds: microseconds }
    : { socket };
}

/** The descriptors that systemd has passed to this process, by name; sd_listen_fds(3). They begin at 3. */
export function passedDescriptors(): ReadonlyMap<string, number> {
  if (env["LISTEN_PID"] !== String(pid)) return new Map();
  const names = (env["LISTEN_FDNAMES"] ?? "").split(":").slice(0, Number(env["LISTEN_FDS"]));
  return new Map(names.map((name, index) => [name, 3 + index]));
}

/** Variables that name a cloud's credentials, endpoints and proxies (docs/gke.md, docs/volcengine.md); no others are read. */
const cloudVariable =
  /^(HOME|VOLCENGINE_|VOLCSTACK_|VOLC_|GOOGLE_|GCE_|GCLOUD_|CLOUDSDK_|METADATA_|DETECT_GCP_|COCOON_NET_VOLCENGINE_METADATA$)/;

/**
 * What the cloud side of provisioning may know of the environment, with the credentials that a service's unit gives by `LoadCredential=cloud:…`
 * to the commands that it starts. The broker itself asks no cloud, and never calls this.
 */
export function cloudEnvironment(): Readonly<Record<string, string | undefined>> {
  const folder = env["CREDENTIALS_DIRECTORY"];
  const credentials = folder === undefined ? undefined : readSmallFile(join(folder, "cloud"));
  for (const [name, value] of Object.entries(parseEnv(credentials ?? ""))) env[name] ??= value;
  return Object.fromEntries(Object.entries(env).filter(([name]) => cloudVariable.test(name)));
}

/** Folders in which commands are looked for. */
export const searchPath = (): readonly string[] =>
  (env["PATH"] ?? "").split(delimiter).filter((folder) => folder !== "");

/** Whether colours are unwanted (https://no-color.org). */
export const colourUnwanted = (): boolean =>
  (env["NO_COLOR"] ?? "") !== "" || env["TERM"] === "dumb";

/** For every other setting, an empty variable or key is unset. */
const DISABLED_WHEN_EMPTY: readonly Setting[] = [
  settings.metricsAddr,
  settings.controlSocket,
  settings.cocoonSocket,
];

interface Given {
  readonly source: Source;
  /** The source in words, for messages. */
  readonly place: string;
  readonly value: unknown;
}

function firstGiven(
  name: string,
  setting: Setting,
  flags: Flags,
  environment: Readonly<Record<string, string | undefined>>,
  file: ReadonlyMap<string, unknown>,
  configFile: string,
): Given {
  const flag = flags[name];
  if (flag !== undefined) {
    // Only a flag has an obvious base for a relative path: the working directory.
    const path = setting.placeholder === "path" ? textOf(flag) : undefined;
    const value = path === undefined || path.startsWith("/") ? flag : resolve(path);
    return { source: "flag", place: `flag --${setting.flag ?? name}`, value };
  }
  const variable = variableOf(setting);
  const text = environment[variable];
  const empty = DISABLED_WHEN_EMPTY.includes(setting) ? "" : undefined;
  if ((text === "" ? empty : text) !== undefined)
    return { source: "variable", place: `variable ${variable}`, value: text };
  const value = file.has(setting.key) ? (file.get(setting.key) ?? empty) : undefined;
  if (value !== undefined)
    return { source: "file", place: `key ${setting.key} in ${configFile}`, value };
  return { source: "default", place: "default", value: undefined };
}

function checkValue(setting: Setting, given: Given): unknown {
  const read = given.value === undefined ? undefined : valueFromText(setting, given);
  const parsed = z.safeParse(setting.schema, read);
  if (parsed.success) return parsed.data;
  const issue = parsed.error.issues[0];
  const [index] = issue?.path ?? [];
  const isItem = typeof index === "number" && Array.isArray(read);
  const item: unknown = isItem ? read[index] : given.value;
  const wrong =
    issue === undefined || issue.message === "Invalid input"
      ? `is not a ${isItem ? "valid item" : setting.kind}`
      : issue.message;
  const value = setting.isUntold === true ? "its value" : JSON.stringify(item);
  // The message about a map names the wrong part.
  const what = setting.kind === "map" ? wrong : `${value} ${wrong}`;
  throw new BrokerError("invalid-config", `${given.place}: ${what}`, {
    details: setting.meaning,
    hint: `correct it or leave it out (default: ${defaultInWords(setting)})`,
  });
}

/** The default as documentation and messages word it. */
export function defaultInWords(setting: Setting): string {
  if (setting.fallback !== undefined) return setting.fallback;
  const value: unknown = z.parse(setting.schema, undefined);
  if (Array.isArray(value)) return value.length === 0 ? "none" : value.join(",");
  return String(value);
}

/** Text from flags and variables as the kind wants it; what cannot be read stays as it is, for the schema to refuse. */
function valueFromText(setting: Setting, { value: written, source }: Given): unknown {
  // Kubernetes Secrets, YAML block scalars and CRLF environment files leave a line end after the value.
  const value = typeof written === "string" ? written.trim() : written;
  switch (setting.kind) {
    case "switch":
      return typeof value === "string" || typeof value === "number"
        ? (parseSwitch(String(value)) ?? String(value).toLowerCase())
        : value;
    case "number":
      return typeof value === "string" ? numberFromText(setting, value) : value;
    case "list":
      return listItems(setting, value, source === "file");
    case "map":
      return typeof value === "string" ? (parseJson(value) ?? value) : value;
    case "text": {
      const word = typeof value === "string" ? value.toLowerCase() : value;
      const isChoice = typeof word === "string" && setting.schema._zod.values?.has(word) === true;
      if (isChoice) return word;
      return setting.synonyms === undefined ? value : (setting.synonyms[String(word)] ?? word);
    }
    default:
      return setting.kind satisfies never;
  }
}

/** A setting whose key ends in a unit of time also takes a duration. */
function numberFromText({ key }: Setting, text: string): number | string {
  if (/^[0-9]{1,15}$/.test(text)) return Number(text);
  const unit = parseSeconds(`1${/(seconds|days)$/i.exec(key)?.[0] ?? ""}`);
  const seconds = parseSeconds(text);
  return unit === undefined || seconds === undefined ? text.toLowerCase() : seconds / unit;
}

const textOf = (flag: Flags[string]): string | undefined =>
  typeof flag === "string" && flag !== "" ? flag : undefined;
