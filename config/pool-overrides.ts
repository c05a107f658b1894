// The settings that override pool.json while they are set: what they leave unblocked, and a report of each difference.

import { containsPrefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { Config } from "./load.ts";
import { settings } from "./schema.ts";
import { variableOf } from "./value-kinds.ts";

/** `keepsPoolDrops` comes from guards.json. */
export type NodeConfig = Config & { readonly keepsPoolDrops?: true | undefined };

/** Each setting with its field in pool.json. A reload applies both. */
export const OVERRIDES = [
  ["dns", "dnsServers"],
  ["dropCidr", "dropCIDRs"],
  ["dropInternalAccess", "dropInternalAccess"],
] as const;

export const isGiven = (config: Config, name: (typeof OVERRIDES)[number][0]): boolean =>
  config.sources[name] !== "default";

/** What pool.json blocks and the settings do not. */
export function omittedDrops(pool: PoolFile, config: Config) {
  const given = config.dropCidr.flatMap((text) => parsePrefix(text) ?? []);
  const isOmitted = (text: string): boolean => {
    const range = parsePrefix(text);
    return range === undefined || !given.some((one) => containsPrefix(one, range));
  };
  return {
    ranges: isGiven(config, "dropCidr") ? pool.dropCIDRs.filter(isOmitted) : [],
    internal:
      isGiven(config, "dropInternalAccess") &&
      pool.dropInternalAccess &&
      !config.dropInternalAccess,
  };
}

export function omitsDrops(pool: PoolFile, config: Config): boolean {
  const { ranges, internal } = omittedDrops(pool, config);
  return ranges.length > 0 || internal;
}

/** One report for each given setting whose value differs from pool.json's. */
export function overrideReports(pool: PoolFile, config: NodeConfig): Report[] {
  const { ranges, internal } = omittedDrops(pool, config);
  const omitted = {
    dns: "",
    dropCidr: ranges.join(", "),
    dropInternalAccess: internal ? "the node's own subnet" : "",
  };
  return OVERRIDES.flatMap(([name, field]) => {
    if (!isGiven(config, name) || comparable(config[name]) === comparable(pool[field])) return [];
    const setting = settings[name];
    const source = config.sources[name];
    const fate = config.keepsPoolDrops ? "stays blocked, as before the upgrade" : "is not blocked";
    return problemOf(source === "file" ? "settings/differs" : "settings/differs-at-start", {
      key: setting.key,
      place:
        source === "file"
          ? config.configFile
          : source === "flag"
            ? "the broker's flags"
            : variableOf(setting),
      given: JSON.stringify(config[name]),
      field,
      recorded: JSON.stringify(pool[field]),
      poolFile: config.poolFile,
      effect: omitted[name] === "" ? "the setting is in force" : `${omitted[name]} ${fate}`,
    });
  });
}

/** The order of resolvers matters, and the order of ranges does not. */
function comparable(value: boolean | readonly string[]): string {
  if (typeof value === "boolean" || !value.some((text) => text.includes("/"))) return String(value);
  const ranges = value.flatMap((text) => parsePrefix(text) ?? []).map(formatPrefix);
  return String([...new Set(ranges)].toSorted());
}
