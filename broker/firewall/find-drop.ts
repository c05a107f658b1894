// Which rule of the host's firewall keeps a packet from passing: chains are walked as the kernel walks them.

import { type Condition, type Field, type Packet, holds } from "./packet.ts";

export type Verdict =
  | { readonly kind: "accept" | "drop" | "return" | "notrack" }
  | { readonly kind: "jump" | "goto"; readonly chain: string };
export interface Rule {
  readonly conditions: readonly Condition[];
  readonly verdict: Verdict;
  /** As the firewall's own program words it. */
  readonly text: string;
  /** Its number in an iptables chain, or its nftables handle. */
  readonly place: number;
}
export interface Chain {
  readonly rules: readonly Rule[];
  /** Of a chain in which the kernel begins. */
  readonly base?: {
    readonly hook: string;
    readonly priority: number;
    readonly policy: "accept" | "drop";
  };
}
export interface FilterTable {
  /** The program that shows and changes it. */
  readonly program: "nft" | "iptables-nft" | "iptables-legacy";
  /** For nft with its family, as `inet firewalld`. */
  readonly name: string;
  readonly chains: ReadonlyMap<string, Chain>;
}

export interface Drop {
  readonly table: FilterTable;
  readonly hook: string;
  /** The chain in which the kernel began. */
  readonly base: string;
  /** The chain that the rule is in. */
  readonly chain: string;
  readonly rule: string;
  /** The place of the rule. Absent for a policy. */
  readonly place?: number;
}

export interface Traffic {
  readonly packet: Packet;
  /** Fields that may have any value. A condition on one of them may hold or not. */
  readonly open?: readonly Field[];
}

/** How a walk through a chain may end. What a rule does whose conditions we do not know counts as possible. */
interface Walk {
  readonly accepted: boolean;
  /** It goes on behind the chain. */
  readonly passed: boolean;
  readonly drop?: Pick<Drop, "chain" | "rule" | "place">;
}

/**
 * The rule that drops the packet for certain, at one of the hooks; undefined when it may pass. Of a packet that is known to be `lost`
 * a rule that may drop it is told too.
 */
export function findDrop(
  tables: readonly FilterTable[],
  { hooks, ...traffic }: Traffic & { readonly hooks: readonly string[] },
  lost = false,
): Drop | undefined {
  const begins = tables
    // The tables of a running `doctor --traffic` drop only its own probes.
    .filter(({ name }) => !name.includes(" cocoon-probe-"))
    .flatMap((table) =>
      [...table.chains].flatMap(([name, { base }]) =>
        base === undefined || !hooks.includes(base.hook) ? [] : [{ table, name, ...base }],
      ),
    )
    .toSorted(
      (one, other) =>
        hooks.indexOf(one.hook) - hooks.indexOf(other.hook) || one.priority - other.priority,
    );
  let possible: Drop | undefined;
  for (const { table, name, hook, policy } of begins) {
    const { accepted, passed, drop } = walk(table, name, traffic, lost);
    const found = passed && policy === "drop" ? { chain: name, rule: "policy drop" } : drop;
    if (found === undefined) continue;
    const told = { table, hook, base: name, ...found };
    if (!accepted && !(passed && policy === "accept")) return told;
    possible ??= told;
  }
  return lost ? possible : undefined;
}

/** The tables in which NOTRACK rules, and nothing else, drop. {@link findDrop} then finds those. */
export function withNotrackAsDrop(tables: readonly FilterTable[]): readonly FilterTable[] {
  const swap = (rule: Rule): Rule =>
    rule.verdict.kind === "notrack" || rule.verdict.kind === "drop"
      ? { ...rule, verdict: { kind: rule.verdict.kind === "drop" ? "accept" : "drop" } }
      : rule;
  const convert = ({ rules, base }: Chain): Chain => ({
    rules: rules.map(swap),
    ...(base && { base: { ...base, policy: "accept" } }),
  });
  return tables.map((table) => ({
    ...table,
    chains: new Map([...table.chains].map(([name, chain]) => [name, convert(chain)])),
  }));
}

function walk(table: FilterTable, name: string, traffic: Traffic, lost: boolean): Walk {
  let [accepted, passed] = [false, false];
  let drop: Walk["drop"];
  const end = (): Walk => ({ accepted, passed, ...(drop === undefined ? {} : { drop }) });
  for (const { conditions, verdict, text, place } of table.chains.get(name)?.rules ?? []) {
    const known = conditions.map((one) =>
      one && traffic.open?.includes(one.field) ? undefined : one,
    );
    const certain = holds(known, traffic.packet);
    if (certain === false) continue;
    switch (verdict.kind) {
      case "accept":
        accepted ||= certain === true || !lost;
        break;
      case "drop":
        drop = { chain: name, rule: text, place };
        break;
      case "notrack":
        continue;
      case "return":
        passed = true;
        break;
      case "jump":
      case "goto": {
        const inner = walk(table, verdict.chain, traffic, lost);
        accepted ||= inner.accepted;
        drop = inner.drop ?? drop;
        if (verdict.kind === "goto") passed ||= inner.passed;
        else if (inner.passed) continue;
        break;
      }
      default:
        verdict satisfies never;
    }
    if (certain === true) return end();
  }
  passed = true;
  return end();
}
