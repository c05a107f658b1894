// What iptables-save shows, as chains that a packet can be walked through.

import type { Chain, FilterTable, Rule, Verdict } from "./find-drop.ts";
import type { Condition, Field } from "./packet.ts";

/** The order in which the kernel asks the tables (linux/netfilter_ipv4.h). Table nat drops nothing. */
const priorities = { raw: -300, mangle: -150, filter: 0, security: 50 } as const;

const fields: Readonly<Record<string, Field>> = {
  "-i": "in",
  "-o": "out",
  "-p": "protocol",
  "-s": "source",
  "-d": "destination",
  "--sport": "sourcePort",
  "--sports": "sourcePort",
  "--dport": "destinationPort",
  "--dports": "destinationPort",
  "--icmpv6-type": "destinationPort",
  "--ctstate": "state",
  "--state": "state",
  "--ctstatus": "status",
  "--mark": "mark",
  "--dst-type": "cast",
  "--pkt-type": "cast",
};
/** Words that say nothing of the packet, with one word behind them. */
const neutral = ["-m", "--comment"];
/** kube-router's chain for one pod. It enforces NetworkPolicy, and a rule that lets the pod's packets pass would end that. */
const POD_POLICY = /^KUBE-POD-FW-/;

export function iptablesRules(
  saved: string,
  program: "iptables-nft" | "iptables-legacy",
): readonly FilterTable[] {
  return Object.entries(priorities).flatMap(([name, priority]) => {
    const lines = linesOf(saved, name);
    if (lines.length === 0) return [];
    const chains = new Map<string, Chain & { readonly rules: Rule[] }>();
    for (const line of lines) {
      const [, chain = "", policy = ""] = /^:(\S+) (\S+)/.exec(line) ?? [];
      const base = {
        hook: chain.toLowerCase(),
        priority,
        policy: policy === "DROP" ? "drop" : "accept",
      } as const;
      if (chain !== "") chains.set(chain, { rules: [], ...(policy === "-" ? {} : { base }) });
    }
    const counts = new Map<string, number>();
    for (const line of lines) {
      const [, chain = "", text = ""] = /^-A (\S+) (.*)$/.exec(line) ?? [];
      const rule = ruleOf(text, (target) => chains.has(target));
      const place = (counts.get(chain) ?? 0) + 1;
      counts.set(chain, place);
      if (rule !== undefined) chains.get(chain)?.rules.push({ ...rule, place });
    }
    return [{ program, name, chains }];
  });
}

/** The lines from `*table` to its COMMIT; none when the table has never been used. */
export function linesOf(saved: string, table: string): readonly string[] {
  const lines = saved.split("\n");
  const start = lines.indexOf(`*${table}`);
  return start < 0 ? [] : lines.slice(start, lines.indexOf("COMMIT", start));
}

/** Undefined for a rule that lets the packet go on, as LOG does. */
function ruleOf(
  text: string,
  isChain: (target: string) => boolean,
): Omit<Rule, "place"> | undefined {
  const words = text.match(/"(?:\\.|[^"\\])*"|\S+/g) ?? [];
  const conditions: Condition[] = [];
  let negated = false;
  for (let at = 0; at < words.length; at++) {
    const [word = "", next = ""] = words.slice(at, at + 2);
    if (word === "-j" || word === "-g") {
      const verdict = verdictOf(word, text.includes(" --notrack") ? "NOTRACK" : next, isChain);
      return verdict && { conditions, verdict, text };
    }
    if (word === "!") {
      negated = true;
      continue;
    }
    const field = fields[word];
    if (field !== undefined) conditions.push({ field, values: valuesOf(field, next), negated });
    else if (!neutral.includes(word)) conditions.push(undefined);
    if (!next.startsWith("-") && next !== "!") at++;
    negated = false;
  }
  return undefined;
}

function valuesOf(field: Field, word: string): readonly string[] {
  const values = word.toLowerCase().split(",");
  if (field === "in" || field === "out") return [word.replace(/\+$/, "*")];
  if (field === "source" || field === "destination") return values;
  if (field === "mark") return values.map((value) => String(Number(value.split("/")[0])));
  return values.map((value) => value.replace(":", "-"));
}

function verdictOf(
  word: "-j" | "-g",
  target: string,
  isChain: (target: string) => boolean,
): Verdict | undefined {
  if (POD_POLICY.test(target)) return undefined;
  if (isChain(target)) return { kind: word === "-j" ? "jump" : "goto", chain: target };
  if (target === "NOTRACK") return { kind: "notrack" };
  if (target === "ACCEPT") return { kind: "accept" };
  if (target === "DROP" || target === "REJECT") return { kind: "drop" };
  return target === "RETURN" ? { kind: "return" } : undefined;
}
