// Our chains as text for iptables-restore, and what iptables-save shows of them.

import type { DesiredChain } from "./desired.ts";
import { type JumpPosition, jumpPosition } from "./jump-position.ts";
import type { NodePorts, NodeRules } from "./machine.ts";

export interface ObservedChain {
  readonly exists: boolean;
  readonly rules: readonly string[];
  /** How many rules of the built-in chain jump to ours. */
  readonly jumps: number;
  /** Where the jump belongs, and whether it is there. */
  readonly position: JumpPosition;
  readonly positioned: boolean;
  /** Rules of the built-in chain that ours stand in the place of. */
  readonly replaced: readonly string[];
}

/** Runs ip6tables only if a chain needs it. If that fails, no IPv6 chain is changed: `applyNode` has reported why. */
export async function observeRules(
  chains: readonly DesiredChain[],
  ports: Pick<NodePorts, "firewall" | "ipv6">,
): Promise<NodeRules> {
  const rules = await ports.firewall.observe();
  if (chains.every(({ family }) => family === 4)) return rules;
  return { ...rules, ipv6: await ports.ipv6.firewall.observe().catch(() => undefined) };
}

export const rulesOfFamily = (rules: NodeRules, { family }: DesiredChain): NodeRules | undefined =>
  family === 6 ? rules.ipv6 : rules;

export function readChain(observed: NodeRules, desired: DesiredChain): ObservedChain {
  const { table, from, chain, jump: wanted, replaces } = desired;
  const lines = rulesOfFamily(observed, desired)?.tables[table] ?? [];
  const rulesOf = (name: string) =>
    lines
      .filter((line) => line.startsWith(`-A ${name} `))
      .map((line) => line.slice(name.length + 4).trim());
  const builtIn = rulesOf(from);
  const jump = `-j ${chain}`;
  const kept = builtIn.filter((rule) => !replaces(rule));
  const jumpAt = kept.includes(jump) ? kept.indexOf(jump) : undefined;
  const dropPolicy = lines.some((line) => line.startsWith(`:${from} DROP`));
  const others = kept.filter((rule) => rule !== jump);
  const position =
    wanted === "first"
      ? { index: 0 }
      : jumpPosition({ rules: others, dropPolicy, jumpAt, rulesOf });
  return {
    exists: lines.some((line) => line.startsWith(`:${chain} `)),
    rules: rulesOf(chain),
    jumps: kept.length - others.length,
    position,
    positioned: jumpAt === position.index,
    replaced: builtIn.filter(replaces),
  };
}

/** Whether the chain has its rules and one jump, at whatever position. */
export function isIntact(desired: DesiredChain, observed: ObservedChain): boolean {
  const same =
    desired.rules.length === observed.rules.length &&
    desired.rules.every((rule, index) => rule === observed.rules[index]);
  return observed.exists && observed.jumps === 1 && observed.replaced.length === 0 && same;
}

/** Whether the chain is to drop ranges (`none`: it is not), and whether what stands of it drops any now. */
export function dropState(
  desired: DesiredChain,
  observed: ObservedChain,
): "none" | "standing" | "missing" {
  const drops = (rules: readonly string[]) => rules.some((rule) => rule.endsWith("-j DROP"));
  if (!drops(desired.rules)) return "none";
  return observed.jumps > 0 && drops(observed.rules) ? "standing" : "missing";
}

/** Replaces our chain and leaves one jump, at its position, and no rule of the Go version; one table's lines take effect together or not at all. */
export function chainText(desired: DesiredChain, observed: ObservedChain): string {
  const { table, from, chain, rules } = desired;
  const stays = observed.jumps === 1 && observed.positioned;
  return lines([
    `*${table}`,
    `:${chain} - [0:0]`,
    ...Array.from({ length: stays ? 0 : observed.jumps }, () => `-D ${from} -j ${chain}`),
    ...observed.replaced.map((rule) => `-D ${from} ${quoted(rule)}`),
    ...(stays ? [] : [`-I ${from} ${observed.position.index + 1} -j ${chain}`]),
    ...rules.map((rule) => `-A ${chain} ${quoted(rule)}`),
    "COMMIT",
  ]);
}

/** Takes chain, jumps and the Go version's rules away; empty when there is nothing of them. */
export function removalText({ table, from, chain }: DesiredChain, observed: ObservedChain): string {
  const { exists, jumps, replaced } = observed;
  if (!exists && replaced.length === 0) return "";
  return lines([
    `*${table}`,
    ...(exists ? [`:${chain} - [0:0]`] : []),
    ...Array.from({ length: jumps }, () => `-D ${from} -j ${chain}`),
    ...(exists ? [`-X ${chain}`] : []),
    ...replaced.map((rule) => `-D ${from} ${quoted(rule)}`),
    "COMMIT",
  ]);
}

const lines = (parts: readonly string[]): string => `${parts.join("\n")}\n`;

/** An interface's name may hold a quote, which iptables-save prints bare and iptables-restore reads as syntax. */
const quoted = (rule: string): string =>
  rule.replaceAll(/\S*["\\]\S*/g, (word) => `"${word.replaceAll(/["\\]/g, "\\$&")}"`);
