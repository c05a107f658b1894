// Which settings a running node uses: its configuration together with what pool.json records.

import { parseIp } from "#core/address/address.ts";
import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Report } from "#core/problems/row.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { ipv6Fault } from "#state/pool-ipv6.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { Config } from "./load.ts";
import { type NodeConfig, isGiven, omittedDrops } from "./pool-overrides.ts";
import { type SettingName, settings } from "./schema.ts";
import type { Setting } from "./value-kinds.ts";

/** A reload applies these. The broker's other settings need a restart. */
export const LIVE_SETTINGS: readonly SettingName[] = [
  "logLevel",
  "metricsAddr",
  "noMasqueradeCidr",
  "dns",
  "dropCidr",
  "dropInternalAccess",
  "ipv6DropInbound",
  "ipv6AllowGap",
  "vmPolicy",
  "policies",
  "dhcpLeaseSeconds",
  "dhcpDomain",
  "dhcpSearch",
  "dhcpNtp",
  "dhcpRoutes",
  "dhcpOptions",
  "dhcpBootServer",
  "dhcpBootFile",
  "dhcpBootBios",
  "dhcpBootUefi",
  "dhcpBootUefiHttp",
  "dhcpBootIpxe",
];

/** Every setting with its name. */
export const allSettings = Object.entries<Setting>(settings) as readonly [SettingName, Setting][];

/** What pool.json records of a setting; undefined if it says nothing. */
const RECORDED: Partial<Record<SettingName, (pool: PoolFile) => unknown>> = {
  dns: (pool) => pool.dnsServers,
  dropCidr: (pool) => pool.dropCIDRs,
  dropInternalAccess: (pool) => pool.dropInternalAccess,
  platform: (pool) => pool.platform,
  nodeName: (pool) => pool.nodeName || undefined,
  subnet: (pool) => pool.subnet,
  gateway: (pool) => pool.gateway,
  ipv6Prefix: (pool) => pool.ipv6Prefix,
  ipv6DropInbound: (pool) => pool.ipv6DropInbound,
  ipv6AllowGap: (pool) => pool.ipv6AllowGaps,
  primaryNic: (pool) => pool.primaryNIC || undefined,
  poolSize: recordedSize,
  manageIptables: (pool) => pool.manageIptables ?? true,
  makeDefault: (pool) => pool.makeDefault ?? false,
  movable: (pool) => provisioningOf(pool)?.movable ?? false,
};

function recordedSize(pool: PoolFile): number | "auto" | undefined {
  const { growing, poolSize } = provisioningOf(pool) ?? {};
  if (growing === true) return "auto";
  return (
    poolSize ?? (pool.ips === undefined ? usableSize(pool) : pool.ips.length + pool.away.length)
  );
}

/** The subnet without its network, broadcast and gateway addresses. */
function usableSize({ subnet }: PoolFile): number {
  const prefix = parsePrefix(subnet);
  return prefix === undefined ? 0 : 2 ** ((prefix.family === 4 ? 32 : 128) - prefix.length) - 3;
}

/** pool.json wins over the setting, because it also holds the prefix of a cluster or of a Kubernetes Node. */
export function withWantedPrefix(pool: PoolFile, config: Pick<Config, "ipv6Prefix">): PoolFile {
  const given = pool.ipv6Prefix === undefined ? parsePrefix(config.ipv6Prefix ?? "") : undefined;
  return given === undefined ? pool : { ...pool, ipv6Prefix: formatPrefix(given) };
}

/** The pool as the broker serves it. A given setting wins over pool.json, but an upgrade opens no blocked range. */
export function withSettings(pool: PoolFile, config: NodeConfig): PoolFile {
  const kept = config.keepsPoolDrops && omittedDrops(pool, config);
  const wanted = withWantedPrefix(pool, config);
  return {
    ...wanted,
    // IPv4 stays in service, and no two holders share an IPv6 address.
    ...(ipv6Fault(wanted) && { ipv6Prefix: undefined }),
    ...(config.ipv6DropInbound !== undefined && { ipv6DropInbound: config.ipv6DropInbound }),
    ...(config.ipv6AllowGap !== undefined && { ipv6AllowGaps: config.ipv6AllowGap }),
    ...(isGiven(config, "dns") && { dnsServers: config.dns }),
    ...(isGiven(config, "dropCidr") && {
      dropCIDRs: [...config.dropCidr, ...(kept?.ranges ?? [])],
    }),
    ...(isGiven(config, "dropInternalAccess") && {
      dropInternalAccess: config.dropInternalAccess || kept?.internal === true,
    }),
  };
}

export interface SettingInForce {
  readonly key: string;
  readonly value: string;
  /** flag, variable, file, pool.json, guards.json or default. */
  readonly source: string;
}

export function settingsInForce(config: NodeConfig, pool: PoolFile | undefined): SettingInForce[] {
  const served = pool && withSettings(pool, config);
  return allSettings.map(([name, { key, isUntold }]) => {
    const source = config.sources[name];
    const isOverridden = source !== "default" && LIVE_SETTINGS.includes(name);
    const recorded = pool === undefined || isOverridden ? undefined : RECORDED[name]?.(pool);
    if (recorded !== undefined) return { key, value: valueInWords(recorded), source: "pool.json" };
    const value = valueInWords((served && RECORDED[name]?.(served)) ?? config[name]);
    // User information and options of a URL can hold a password.
    return { key, value: isUntold ? value.replaceAll(/(?<=\/\/).*@|\?.*/g, "") : value, source };
  });
}

export function valueInWords(value: unknown): string {
  if (Array.isArray(value)) return value.join(" ") || "none";
  return typeof value === "string" ? value || "none" : (JSON.stringify(value) ?? "none");
}

/** A setting that is given and has no effect. */
export interface IdleSetting extends Report {
  readonly key: string;
}

/** A setting, and the setting without which it does nothing. */
const NEEDS: Partial<Record<SettingName, SettingName>> = {
  allowNodePort: "dropNodeAccess",
  reclaimer: "store",
  rejoin: "store",
  follow: "store",
  clusterNames: "store",
  bootGate: "kubernetes",
  rangeCheck: "kubernetes",
  kubernetesIpv6: "kubernetes",
  webTlsCert: "webAddr",
  webTlsKey: "webAddr",
  webTokenFile: "webAddr",
};

const isOff = (value: unknown): boolean => ["none", "false"].includes(valueInWords(value));

export function idleSettings(config: Config, pool: PoolFile | undefined): IdleSetting[] {
  return allSettings.flatMap(([name, { key }]): IdleSetting[] => {
    if (config.sources[name] === "default" || LIVE_SETTINGS.includes(name)) return [];
    const needed = NEEDS[name];
    if (needed !== undefined && !isOff(config[name]) && isOff(config[needed])) {
      const other = settings[needed].key;
      return [{ key, ...problemOf("settings/needs", { key, other }) }];
    }
    const obstacle = isOff(config[name]) ? undefined : obstacleTo(name, config, pool);
    if (obstacle !== undefined)
      return [{ key, ...problemOf("settings/unusable", { key, why: obstacle }) }];
    const recorded = pool === undefined ? undefined : RECORDED[name]?.(pool);
    if (pool === undefined || recorded === undefined || isSame(name, config, recorded, pool))
      return [];
    const why = `the ${config.sources[name]} says ${valueInWords(config[name])}, but the node was set up with ${valueInWords(recorded)}`;
    return [{ key, ...differing(name, pool, { key, why }) }];
  });
}

/** Why this node cannot use a setting that is turned on. */
function obstacleTo(
  name: SettingName,
  config: Config,
  pool: PoolFile | undefined,
): string | undefined {
  if (name === "makeDefault" && config.vmsOnly) return "vms-only leaves pods to another network";
  if (pool === undefined) return undefined;
  const { movesAddresses, securityGroups } = capabilitiesOf(pool.platform);
  const unsupported = `platform ${pool.platform} does not support it`;
  switch (name) {
    case "warmAddresses":
      return recordedSize(pool) === "auto"
        ? undefined
        : "only a node that was set up with init --pool-size auto grows";
    case "ipv6Masquerade":
      return withWantedPrefix(pool, config).ipv6Prefix === undefined &&
        !config.kubernetes &&
        config.store === undefined
        ? "the node has no IPv6 prefix"
        : undefined;
    case "kubernetesIpv6":
      return config.store === undefined && !isCloud(pool.platform)
        ? undefined
        : "this node's subnet does not come from a podCIDR";
    case "movable":
      return movesAddresses ? undefined : `platform ${pool.platform} does not use it`;
    case "follow":
      return movesAddresses || !isCloud(pool.platform) ? undefined : unsupported;
    case "securityGroup":
    case "authorizeVpcIngress":
    case "volcengineProject":
      return securityGroups ? undefined : unsupported;
    default:
      return undefined;
  }
}

function isSame(name: SettingName, config: Config, recorded: unknown, pool: PoolFile): boolean {
  const given = config[name];
  if (given === recorded) return true;
  // make-default: false only means that cocoon-net displaces no other network.
  if (name === "makeDefault") return given === false;
  if (typeof given === "number") return Math.min(given, usableSize(pool)) === recorded;
  const prefix = parsePrefix(valueInWords(given));
  return (parseIp(valueInWords(given)) ?? (prefix && formatPrefix(prefix))) === recorded;
}

function differing(name: SettingName, pool: PoolFile, facts: { key: string; why: string }): Report {
  const isAdopted = (provisioningOf(pool)?.state ?? "adopted") === "adopted";
  const setUp = isAdopted && name !== "movable" ? "adopt" : "init";
  if (name === "makeDefault") return problemOf("settings/default", facts);
  if (name === "manageIptables" && !isAdopted) return problemOf("settings/iptables", facts);
  const isFixed =
    ["platform", "subnet", "movable"].includes(name) || (name === "nodeName" && !isAdopted);
  return problemOf(isFixed ? "settings/fixed" : "settings/set-up", { ...facts, setUp });
}
