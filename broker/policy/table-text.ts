// The nft transactions that write the policy tables. A transaction applies whole or not at all.

import { allDomains } from "#core/policy/domains.ts";
import { isPlainKey } from "#broker/node/guard-rules.ts";
import type { TableName } from "#broker/node/port-kernel.ts";
import { setsOfDomains } from "./domain-sets.ts";
import { divertChains } from "./divert-rules.ts";
import type { PolicyRules } from "./rule-parts.ts";
import { chainsOfPolicy, policyChains } from "./rules.ts";
import {
  ALL_SETS,
  POLICY_TABLE,
  type PolicyElement,
  type PolicySet,
  counterOf,
} from "#broker/node/policy-sets.ts";

const nameOf = ({ family, table }: TableName): string => `${family} ${table}`;
const chainsOf = (table: TableName, rules: PolicyRules): readonly string[] =>
  table === POLICY_TABLE ? policyChains(rules) : divertChains(rules);

/** Whether nft reads the element from text. The others go over netlink. */
export const fitsText = ({ key }: PolicyElement): boolean => isPlainKey(key);

/** Replaces the tables with all their elements. */
export function wholeText(
  tables: readonly TableName[],
  rules: PolicyRules,
  elements: readonly PolicyElement[],
): string {
  const bySet = Map.groupBy(elements, ({ set }) => set.set);
  const lines = tables.flatMap((table) => [
    `table ${nameOf(table)}`,
    `delete table ${nameOf(table)}`,
    `table ${nameOf(table)} {`,
    ...[...ALL_SETS, ...setsOfDomains(allDomains(rules.policies))]
      .filter(({ family }) => family === table.family)
      .map((set) => setText(set, bySet.get(set.set) ?? [])),
    ...chainsOf(table, rules),
    "}",
  ]);
  return `${lines.join("\n")}\n`;
}

/** Replaces the rules, and deletes the chains and sets that only those `before` needed. Other sets and counters stay, so elements can change meanwhile. */
export function rulesText(
  tables: readonly TableName[],
  rules: PolicyRules,
  before: PolicyRules["policies"],
): string {
  const dropped = [...before.keys()].filter((name) => !rules.policies.has(name));
  const domains = allDomains(rules.policies);
  const unlisted = allDomains(before).filter((domain) => !domains.includes(domain));
  const lines = [
    ...tables.map((table) => `flush table ${nameOf(table)}`),
    ...dropped.flatMap((name) => [
      ...chainsOfPolicy(name).map((one) => `delete chain ${nameOf(POLICY_TABLE)} ${one}`),
      `delete counter ${nameOf(POLICY_TABLE)} ${counterOf(name)}`,
    ]),
    ...setsOfDomains(unlisted).map(({ set }) => `delete set ${nameOf(POLICY_TABLE)} ${set}`),
    ...tables.flatMap((table) => [
      `table ${nameOf(table)} {`,
      ...setsOfDomains(table === POLICY_TABLE ? domains : []).map((set) => setText(set, [])),
      ...chainsOf(table, rules),
      "}",
    ]),
  ];
  return `${lines.join("\n")}\n`;
}

function setText(
  { set, type, leadsTo, size }: PolicySet,
  elements: readonly PolicyElement[],
): string {
  const items = elements.map(({ key, policy }) => {
    if (leadsTo !== undefined) return `${key} : goto ${leadsTo}_${policy}`;
    return type[0] === "ifname" ? `"${key}"` : key;
  });
  const listed = items.length === 0 ? "" : ` elements = { ${items.join(", ")} };`;
  return leadsTo === undefined
    ? `  set ${set} { type ${type[0]};${size === undefined ? "" : ` size ${size};`}${listed} }`
    : `  map ${set} { type ${type[0]} : verdict;${listed} }`;
}
