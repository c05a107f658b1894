// What `nft -j list ruleset` shows, as chains that a packet can be walked through (libnftables-json(5)).

import type { Family } from "#core/address/address.ts";
import type { Chain, FilterTable, Rule, Verdict } from "./find-drop.ts";
import type { Condition, Field } from "./packet.ts";

type Json = { readonly [key: string]: unknown };
const isObject = (value: unknown): value is Json => typeof value === "object" && value !== null;
const objectAt = (object: Json, key: string): Json => {
  const value = object[key];
  return isObject(value) ? value : {};
};
const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

const fields: Readonly<Record<string, Field>> = {
  "meta iif": "in",
  "meta iifname": "in",
  "meta oif": "out",
  "meta oifname": "out",
  "meta protocol": "family",
  "meta nfproto": "family",
  "meta l4proto": "protocol",
  "meta mark": "mark",
  "meta pkttype": "cast",
  "ct state": "state",
  "ct status": "status",
};
/** Of the headers `ip` and `ip6`. */
const headerFields: Readonly<Record<string, Field>> = {
  protocol: "protocol",
  nexthdr: "protocol",
  saddr: "source",
  daddr: "destination",
};
/** nft has several words for some values. A packet has those on the right. */
const synonyms = new Map([
  ["ipv4", "ip"],
  ["ipv6", "ip6"],
  ["icmpv6", "ipv6-icmp"],
  ["nd-neighbor-solicit", "135"],
  ["nd-neighbor-advert", "136"],
]);
/** Statements that let the packet go on, whatever they do beside that. */
const neutral = ["counter", "log", "mangle", "flow", "set", "map"];

/** Tables that packets of one family pass, less those that iptables shows better (`skipped`, of family ip or ip6). */
export function nftRules(
  listing: string,
  skipped: readonly string[],
  version: Family = 4,
): readonly FilterTable[] {
  const own = version === 4 ? "ip" : "ip6";
  const objects = listOf((JSON.parse(listing) as Json)["nftables"]).filter(isObject);
  const sets = new Map<string, readonly unknown[]>();
  const tables = new Map<string, Map<string, Chain & { readonly rules: Rule[] }>>();
  for (const object of objects) {
    for (const kind of ["set", "map"]) {
      const { family, table, name, elem } = objectAt(object, kind);
      sets.set(`${String(family)} ${String(table)} @${String(name)}`, listOf(elem));
    }
    const { family, table, name, hook, prio, policy, type } = objectAt(object, "chain");
    if (typeof name !== "string" || (family !== own && family !== "inet")) continue;
    if (family === own && skipped.includes(String(table))) continue;
    const key = `${String(family)} ${String(table)}`;
    const chains = tables.get(key) ?? new Map<string, Chain & { readonly rules: Rule[] }>();
    const base = {
      hook: String(hook),
      priority: Number(prio),
      policy: policy === "drop" ? "drop" : "accept",
    } as const;
    chains.set(name, { rules: [], ...(type === "filter" ? { base } : {}) });
    tables.set(key, chains);
  }
  for (const object of objects) {
    const rule = objectAt(object, "rule");
    const key = `${String(rule["family"])} ${String(rule["table"])}`;
    const chain = tables.get(key)?.get(String(rule["chain"]));
    const named = (name: string) => sets.get(`${key} ${name}`);
    for (const one of rulesOf(rule, named)) chain?.rules.push(one);
  }
  return [...tables].map(([name, chains]) => ({ program: "nft", name, chains }));
}

type Named = (name: string) => readonly unknown[] | undefined;

/** Several where a map tells what becomes of which packet. A rule's text is where its words are found: its handle. */
function rulesOf({ expr, handle }: Json, named: Named): readonly Rule[] {
  const text = `# handle ${String(handle)}`;
  const place = Number(handle);
  const conditions: Condition[] = [];
  const rules: Rule[] = [];
  for (const statement of listOf(expr).filter(isObject)) {
    const [kind = ""] = Object.keys(statement);
    const verdict = verdictOf(statement);
    if (verdict !== undefined) rules.push({ conditions: [...conditions], verdict, text, place });
    else if (kind === "match") {
      const { op, left, right } = objectAt(statement, "match");
      const negated = op === "!=";
      const known = negated || op === "==" || op === "in";
      conditions.push(...(known ? conditionsOf(left, right, negated, named) : [undefined]));
    } else if (kind === "vmap") {
      const { key, data } = objectAt(statement, "vmap");
      for (const pair of elementsOf(data, named) ?? []) {
        const [value, outcome] = listOf(pair);
        const mapped = isObject(outcome) ? verdictOf(outcome) : undefined;
        const all = [...conditions, ...conditionsOf(key, value, false, named)];
        if (mapped !== undefined) rules.push({ conditions: all, verdict: mapped, text, place });
      }
    } else if (!neutral.includes(kind)) conditions.push(undefined);
  }
  return rules;
}

function verdictOf(statement: Json): Verdict | undefined {
  if ("accept" in statement) return { kind: "accept" };
  if ("drop" in statement || "reject" in statement) return { kind: "drop" };
  if ("notrack" in statement) return { kind: "notrack" };
  if ("return" in statement) return { kind: "return" };
  for (const kind of ["jump", "goto"] as const)
    if (kind in statement) return { kind, chain: String(objectAt(statement, kind)["target"]) };
  return undefined;
}

function conditionsOf(
  left: unknown,
  right: unknown,
  negated: boolean,
  named: Named,
): readonly Condition[] {
  const values = valuesOf(right, named);
  if (!isObject(left) || values === undefined) return [undefined];
  // Our packet has no mark: none of its bits is set.
  if ("&" in left) return conditionsOf(listOf(left["&"])[0], right, negated, named);
  if ("fib" in left) {
    const isType = objectAt(left, "fib")["result"] === "type";
    return [isType ? { field: "cast", values, negated } : undefined];
  }
  const { protocol, field: part } = objectAt(left, "payload");
  const port = { sport: "sourcePort", dport: "destinationPort" } as const;
  if (part === "sport" || part === "dport") {
    const condition: Condition = { field: port[part], values, negated };
    return protocol === "th" ? [condition] : [only("protocol", protocol), condition];
  }
  if (protocol === "ip" || protocol === "ip6") {
    const field = headerFields[String(part)];
    return [only("family", protocol), field && { field, values, negated }];
  }
  if (protocol === "icmp") return [only("protocol", protocol)];
  if (protocol === "icmpv6") {
    const type: Condition = { field: "destinationPort", values, negated };
    return [only("protocol", "ipv6-icmp"), part === "type" ? type : undefined];
  }
  const meta = `meta ${String(objectAt(left, "meta")["key"])}`;
  const ct = `ct ${String(objectAt(left, "ct")["key"])}`;
  const field = fields[meta] ?? fields[ct];
  return [field === undefined ? undefined : { field, values, negated }];
}

/** What a condition on that header implies: the packet has one. */
const only = (field: Field, value: unknown): Condition => ({
  field,
  values: [String(value)],
  negated: false,
});

/** Undefined where a value is more than a word, a number, a prefix or a range. */
function valuesOf(right: unknown, named: Named): readonly string[] | undefined {
  if (typeof right === "number") return [String(right)];
  if (typeof right === "string" && !right.startsWith("@")) return [synonyms.get(right) ?? right];
  const elements = elementsOf(right, named);
  if (elements !== undefined) {
    const values = elements.map((element) => valuesOf(element, named));
    return values.includes(undefined) ? undefined : values.flatMap((value) => value ?? []);
  }
  if (!isObject(right)) return undefined;
  const { addr, len } = objectAt(right, "prefix");
  if (typeof addr === "string") return [`${addr}/${String(len)}`];
  if ("range" in right) return [listOf(right["range"]).join("-")];
  return "elem" in right ? valuesOf(objectAt(right, "elem")["val"], named) : undefined;
}

function elementsOf(value: unknown, named: Named): readonly unknown[] | undefined {
  if (typeof value === "string") return named(value);
  if (Array.isArray(value)) return value;
  return isObject(value) && "set" in value ? listOf(value["set"]) : undefined;
}
