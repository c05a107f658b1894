// What the broker goes by: its settings and pool.json, taken up anew while it serves as far as that can be done.

import { asError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Config } from "#config/load.ts";
import {
  LIVE_SETTINGS,
  type SettingInForce,
  allSettings,
  idleSettings,
  settingsInForce,
  valueInWords,
  withSettings,
  withWantedPrefix,
} from "#config/in-force.ts";
import { overrideReports } from "#config/pool-overrides.ts";
import { webListenerOf } from "#config/web-settings.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { ServedAddresses } from "#broker/addresses/served-addresses.ts";
import { leftOut } from "#state/left-out.ts";
import { type PoolChange, poolChanges } from "#state/pool-changes.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { ipv6Fault } from "#state/pool-ipv6.ts";
import { readServedPool } from "./node-pool.ts";
import { RELOADED, poolFileChanges } from "./pool-file-changes.ts";

const ADDRESSES = [
  "ips",
  "blocks",
  "away",
  "extra",
  "ipv6Prefix",
  "ipv6DropInbound",
  "ipv6AllowGaps",
] as const;

export interface Served {
  /** To be read at each use: a reload replaces both. */
  readonly config: Config;
  readonly recorded: PoolFile;
  /** For those who cannot read them at each use. */
  onChange(action: () => void): void;
  /** Where pool.json says other than what is served, in words. */
  differences(): Promise<readonly string[]>;
  settings(): readonly SettingInForce[];
  /** Says in the log what was taken up and what only a restart takes up. Never rejects: what cannot be read changes nothing. */
  reload(readConfig: () => Promise<Config>): Promise<void>;
}

export function createServed(
  first: Pick<Served, "config" | "recorded"> &
    Pick<Telemetry, "log"> & {
      readonly health: Pick<Health, "warn" | "clear">;
      /** Absent where the addresses never change. */
      readonly addresses?: Pick<ServedAddresses, "file" | "listed" | "onChange">;
    },
): Served {
  const { log, health, addresses } = first;
  let { config, recorded } = first;
  const actions: (() => void)[] = [];
  let served = withSettings(recorded, config);
  tellLeftOut();
  reportUnapplied(config);
  reportUnusedPrefix();

  function reportUnusedPrefix(): void {
    const fault = ipv6Fault(withWantedPrefix(recorded, config));
    if (fault === undefined) return health.clear("ipv6");
    health.warn("ipv6", problemOf("ipv6/prefix", { why: fault.reason, hint: fault.hint }));
    log.warn(`IPv6 is off: ${fault.reason}; ${fault.hint}`);
  }

  /** `wanted`: the settings as they were read last. */
  function reportUnapplied(wanted: Config): void {
    const reports = [
      ...idleSettings(wanted, recorded).map(({ severity, what, why, next, commands }) => ({
        severity,
        what,
        why,
        next,
        commands,
      })),
      ...overrideReports(recorded, config),
      ...settingChanges(config, wanted).map((why) => problemOf("settings/changed", { why })),
    ];
    health.warn("settings", () => reports);
    for (const { what, why, next } of reports) log.warn(`${what}: ${why}; ${next}`);
  }

  function tellLeftOut(): void {
    const text = leftOut(recorded);
    if (text === "") return health.clear("pool.json");
    health.warn("pool.json", `pool.json: ${text}`);
    log.warn(`pool.json: ${text}`);
  }

  async function takeUp(readConfig: () => Promise<Config>): Promise<void> {
    const wanted = await readConfig();
    // Never recommend a restart that would fail.
    webListenerOf(wanted);
    const file = await readServedPool(config.poolFile);
    const before = { config, served };
    const sources = withThese(LIVE_SETTINGS, config.sources, wanted.sources);
    config = { ...withThese(LIVE_SETTINGS, config, wanted), sources };
    recorded = withThese(RELOADED, recorded, file);
    served = withSettings(recorded, config);
    log.level = config.logLevel;
    health.clear("reload");
    tellLeftOut();
    for (const action of actions) action();
    const taken = [
      ...settingChanges(before.config, config),
      ...poolChanges(before.served, served).map(changeInWords),
    ];
    log.info(`reloaded: ${taken.length === 0 ? "nothing is new" : taken.join(", ")}`);
    reportUnapplied(wanted);
    for (const text of await differences()) log.warn(`pool.json: ${text}`);
  }

  const differences = () =>
    poolFileChanges(withThese(ADDRESSES, recorded, addresses?.listed ?? recorded), config.poolFile);

  addresses?.onChange((changes) => {
    recorded = withThese(ADDRESSES, recorded, addresses.file);
    served = withSettings(recorded, config);
    if (changes.length === 0) return;
    reportUnusedPrefix();
    log.info(`pool.json: ${changes.map(changeInWords).join(", ")}`);
    for (const action of actions) action();
  });

  return {
    get config() {
      return config;
    },
    get recorded() {
      return served;
    },
    settings: () => settingsInForce(config, recorded),
    differences,
    onChange: (action) => void actions.push(action),
    reload: (readConfig) =>
      takeUp(readConfig).catch((thrown: unknown) => {
        const text = `nothing is reloaded: ${asError(thrown).message}`;
        log.error(text);
        health.warn("reload", `${text}; correct the file, then run systemctl reload cocoon-net`);
      }),
  };
}

const withThese = <Whole extends object>(
  names: readonly (keyof Whole)[],
  before: Whole,
  after: Whole,
): Whole => ({ ...before, ...Object.fromEntries(names.map((name) => [name, after[name]])) });

function settingChanges(before: Config, after: Config): readonly string[] {
  return (
    allSettings
      .filter(([, { usedBy }]) => usedBy.includes("daemon"))
      .map(([name, { key }]) => ({
        name: key,
        from: valueInWords(before[name]),
        to: valueInWords(after[name]),
      }))
      .filter(({ from, to }) => from !== to)
      // A store's address can hold a password.
      .map((change) => (change.name === "store" ? "store changed" : changeInWords(change)))
  );
}

const changeInWords = ({ name, from, to }: PoolChange): string => `${name} ${from} → ${to}`;
