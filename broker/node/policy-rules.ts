// Routing rules that keep the node's subnets reachable where another program's rules would divert them.

import type { Family } from "#core/address/address.ts";
import { type Prefix, containsPrefix, formatPrefix } from "#core/address/prefix.ts";

export const MAIN_TABLE = 254;
export const LOCAL_TABLE = 255;

/** `to destination` or `iif inputLink`, then `lookup table`. */
export interface PolicyRule {
  /** Absent: 4. */
  readonly family?: Family | undefined;
  readonly priority: number;
  /** 0 for a rule that looks nothing up, such as `prohibit`. */
  readonly table: number;
  readonly destination?: Prefix | undefined;
  readonly inputLink?: string | undefined;
}
export interface ObservedRule extends PolicyRule {
  /** Carries our protocol number. */
  readonly ours: boolean;
  readonly inverted: boolean;
  readonly matchesMark: boolean;
  readonly matchesAll: boolean;
}

/**
 * Example: GKE's `not iif eth0 lookup 1` sends packets between two guests to the VPC. Our rules go directly before the first such
 * rule. A host without one gets none, because any added rule slows the kernel's route lookup.
 */
export function desiredRules(
  bridge: string,
  subnets: readonly Prefix[],
  observed: readonly ObservedRule[],
): readonly PolicyRule[] {
  const foreign = observed.filter(({ ours }) => !ours);
  const lookupOf = (table: number): number =>
    foreign.find((rule) => rule.table === table && rule.matchesAll)?.priority ?? Infinity;
  const local = lookupOf(LOCAL_TABLE);
  const main = lookupOf(MAIN_TABLE);
  const diverts = ({ table, priority }: ObservedRule): boolean =>
    table === MAIN_TABLE ? priority < local : table !== 0 && table !== LOCAL_TABLE;
  const first = foreign.find(
    (rule) => rule.priority < main && diverts(rule) && mayMatch(rule, bridge, subnets),
  );
  if (first === undefined) return [];
  const before = (steps: number): number => Math.max(0, first.priority - steps);
  const to = (table: number, priority: number): readonly PolicyRule[] =>
    subnets.map((destination) => ({ priority, table, destination }));
  // Cilium moves the rule for the node's own addresses from priority 0 to 100.
  const toNode: readonly PolicyRule[] =
    local === 0 || local < first.priority
      ? []
      : [
          { priority: before(2), table: LOCAL_TABLE, inputLink: bridge },
          ...to(LOCAL_TABLE, before(2)),
        ];
  return [...toNode, ...to(MAIN_TABLE, before(1))];
}

/** A rule for marked packets or for a part of a subnet selects its packets on purpose, as Cilium's proxy rules do. */
function mayMatch(rule: ObservedRule, bridge: string, subnets: readonly Prefix[]): boolean {
  const { inverted, matchesMark, inputLink = bridge, destination } = rule;
  if (inverted) return true;
  if (matchesMark || inputLink !== bridge) return false;
  return (
    destination === undefined ||
    subnets.some(
      (subnet) => destination.length < subnet.length && containsPrefix(destination, subnet),
    )
  );
}

export const isOwnRule = ({ ours, table }: ObservedRule): boolean =>
  ours && (table === MAIN_TABLE || table === LOCAL_TABLE);

/** As `ip rule` prints it. */
export function describeRule(rule: PolicyRule): string {
  const { priority, table, destination, inputLink, family } = rule;
  const to = destination === undefined ? "" : ` to ${formatPrefix(destination)}`;
  const from = inputLink === undefined ? "" : ` iif ${inputLink}`;
  return `${priority}:${to}${from} lookup ${table === LOCAL_TABLE ? "local" : "main"}${family === 6 ? " (IPv6)" : ""}`;
}
