// Network policies: what a VM may connect to, and what may connect to it. Lists only allow.

import { type Entry, formatEntry, parseEntry } from "./entry.ts";

export const OPEN = "open";
export const CLOSED = "closed";
const PUBLIC = "public";
export const BUILT_IN_POLICIES: readonly string[] = [OPEN, CLOSED, PUBLIC];

/** A VM record holds it after `--policy ''`. Unlike an absent name, it also ends the policy that a lease has kept. */
export const NODE_DEFAULT = "";

const MAX_POLICIES = 256;
const MAX_ENTRIES = 1_024;

/** The name is part of the names of nftables chains. */
export const isPolicyName = (text: string): boolean => /^[A-Za-z0-9][\w-]{0,62}$/.test(text);

/** Whether the name stands for a VM's own policy that refuses something. */
export const restricts = (name: string | undefined): name is string =>
  name !== undefined && name !== NODE_DEFAULT && name !== OPEN;

/** The field of a lease or record for a name from the store. A name that the ledger cannot hold counts as `closed`. */
export const policyPart = (name: string | undefined): { readonly policy?: string } =>
  name ? { policy: isPolicyName(name) ? name : CLOSED } : {};

interface Lists<Item> {
  readonly out: readonly Item[];
  readonly in: readonly Item[];
}
export type Policy = Lists<Entry>;
/** The setting `policies`, with each entry in its canonical text. */
export type PolicyDefinitions = Readonly<Record<string, Lists<string>>>;

export interface PolicySettings {
  readonly vmPolicy: string;
  readonly policies: PolicyDefinitions;
}

export const policyNames = (definitions: PolicyDefinitions): readonly string[] => [
  ...BUILT_IN_POLICIES,
  ...Object.keys(definitions),
];

const parsed = new WeakMap<PolicyDefinitions, ReadonlyMap<string, Policy>>();

/** Every policy except `open`, which needs no rule. */
export function restrictingPolicies(definitions: PolicyDefinitions): ReadonlyMap<string, Policy> {
  const policies = parsed.get(definitions) ?? policiesIn(definitions);
  parsed.set(definitions, policies);
  return policies;
}

function policiesIn(definitions: PolicyDefinitions): ReadonlyMap<string, Policy> {
  const entries = (texts: readonly string[]): Entry[] =>
    texts.map(parseEntry).filter((entry) => typeof entry !== "string");
  return new Map<string, Policy>([
    [CLOSED, { out: [], in: [] }],
    [PUBLIC, { out: [{ target: { kind: "internet" } }, { target: { kind: "dns" } }], in: [] }],
    ...Object.entries(definitions).map(
      ([name, lists]) => [name, { out: entries(lists.out), in: entries(lists.in) }] as const,
    ),
  ]);
}

/** Reads the setting `policies`. A text says what is wrong, and where. */
export function parsePolicies(value: unknown): PolicyDefinitions | string {
  if (!isMap(value))
    return 'expected a map from names to policies, such as {"build": {"out": ["dns"]}}';
  if (Object.keys(value).length > MAX_POLICIES)
    return `more than ${MAX_POLICIES} policies are defined`;
  const definitions: Record<string, Lists<string>> = {};
  for (const [name, written] of Object.entries(value)) {
    const lists = parsePolicy(name, written);
    if (typeof lists === "string") return `policy ${JSON.stringify(name)} ${lists}`;
    definitions[name] = lists;
  }
  return definitions;
}

function parsePolicy(name: string, written: unknown): Lists<string> | string {
  if (!isPolicyName(name)) return "needs a name of at most 63 letters, digits, _ and -";
  if (BUILT_IN_POLICIES.includes(name.toLowerCase())) return "is built in; choose another name";
  const policy = isEmpty(written) ? {} : written;
  if (!isMap(policy)) return "is not a map with the lists out and in";
  const unknown = Object.keys(policy).find((key) => key !== "out" && key !== "in");
  if (unknown !== undefined) return `has the key ${unknown}; the only keys are out and in`;
  const [out, inbound] = [parseList("out", policy["out"]), parseList("in", policy["in"])];
  if (typeof out === "string") return out;
  return typeof inbound === "string" ? inbound : { out, in: inbound };
}

function parseList(side: keyof Policy, written: unknown): readonly string[] | string {
  const items: readonly unknown[] = isEmpty(written) ? [] : [written].flat();
  const entries = new Set<string>();
  for (const item of items)
    for (const text of typeof item === "string" ? item.split(/[,\n]/) : [JSON.stringify(item)]) {
      if (text.trim() === "") continue;
      const entry = parseEntry(text);
      const fault = (why: string): string => `has ${JSON.stringify(text)} in ${side}, which ${why}`;
      if (typeof entry === "string") return fault(entry);
      if (side === "in" && entry.target.kind !== "addresses")
        return fault("is no address or range; domains and dns can only be destinations");
      entries.add(formatEntry(entry));
    }
  return entries.size > MAX_ENTRIES
    ? `has more than ${MAX_ENTRIES} entries in ${side}`
    : [...entries];
}

/** YAML gives an empty text for a key without a value when it keeps the spelling of numbers. */
const isEmpty = (value: unknown): boolean => value === undefined || value === null || value === "";

const isMap = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);
