// The IPv6 prefixes that the node has had since its boot, while guests may still have addresses of them.

import { type Prefix, formatPrefix, overlaps, parsePrefix } from "#core/address/prefix.ts";
import { twinPrefix } from "#core/address/twin.ts";
import type { Millis } from "#core/time.ts";
import type { TableName } from "./port-kernel.ts";
import { chain, hook, perPort } from "./rule-text.ts";

export const OLD_PREFIX_TABLE: TableName = { family: "bridge", table: "cocoon-net-old-prefix" };
const MAX_OLD = 8;
const REFUSAL_RATE = "20/second burst 100 packets";
/** The IPv6 header, and the longest TCP header. */
const LOGGED_BYTES = 100;

export interface UsedPrefix {
  /** CIDR notation. */
  readonly prefix: string;
  /** When the last DHCPv6 lease of an old prefix ends. Absent for the prefix in force. */
  readonly until?: Millis | undefined;
}

export interface PrefixFacts {
  readonly current: Prefix | undefined;
  readonly now: Millis;
  readonly leaseTime: Millis;
  /** Whether a pod has an address of the prefix. */
  readonly isInUse: (prefix: Prefix) => boolean;
}

/** The part of a prefix in which twins lie. Two prefixes may overlap without sharing one. */
export const twinRange = (prefix: Prefix): Prefix =>
  twinPrefix(prefix, { family: 4, base: 0n, length: 0 });

export function nextPrefixes(
  before: readonly UsedPrefix[],
  { current, now, leaseTime, isInUse }: PrefixFacts,
): readonly UsedPrefix[] {
  const old = before.flatMap(({ prefix: text, until = now + leaseTime }) => {
    const prefix = parsePrefix(text);
    if (prefix === undefined) return [];
    if (current !== undefined && overlaps(twinRange(prefix), twinRange(current))) return [];
    return until > now || isInUse(prefix) ? [{ prefix: text, until }] : [];
  });
  return [...old.slice(-MAX_OLD), ...(current ? [{ prefix: formatPrefix(current) }] : [])];
}

export const oldPrefixes = (used: readonly UsedPrefix[]): readonly Prefix[] =>
  used.flatMap(({ prefix, until }) => (until === undefined ? [] : (parsePrefix(prefix) ?? [])));

/**
 * Hands packets from these addresses to the broker, which refuses them. The source check would drop them in silence, and many kernels
 * cannot reject in the bridge family. `group` is the log group of the guards' reports.
 */
export function oldPrefixText(sources: readonly Prefix[], group: number): string {
  const table = `table ${OLD_PREFIX_TABLE.family} ${OLD_PREFIX_TABLE.table}`;
  return [
    table,
    `delete ${table}`,
    `${table} {`,
    perPort("refused", "1m"),
    chain("on_old", [
      `update @refused { iifname limit rate ${REFUSAL_RATE} } log prefix "solicit" group ${group} snaplen ${LOGGED_BYTES}`,
      "counter drop",
    ]),
    chain("old", [
      hook("prerouting", -370),
      `ip6 saddr { ${sources.map(formatPrefix).join(", ")} } goto on_old`,
    ]),
    "}\n",
  ].join("\n");
}
