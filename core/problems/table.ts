// The one table of problems and their remedies, for status, doctor, store check and the web pages.

import { BRIDGE_PROBLEMS } from "./bridge.ts";
import { CLUSTER_PROBLEMS } from "./cluster.ts";
import { DHCP_PROBLEMS } from "./dhcp.ts";
import { DOCTOR_PROBLEMS } from "./doctor.ts";
import { HOST_PROBLEMS } from "./host.ts";
import { IPV6_PROBLEMS } from "./ipv6.ts";
import { KUBERNETES_PROBLEMS } from "./kubernetes.ts";
import { POLICY_PROBLEMS } from "./policies.ts";
import { POOL_PROBLEMS } from "./pool.ts";
import { PORT_PROBLEMS } from "./ports.ts";
import { PROVISION_PROBLEMS } from "./provision.ts";
import { ROUTER_PROBLEMS } from "./routers.ts";
import {
  type Fact,
  type Remedy,
  type Report,
  type Row,
  type Rows,
  fill,
  fillRemedy,
} from "./row.ts";
import { SETTING_PROBLEMS } from "./settings.ts";
import { STORE_PROBLEMS } from "./store.ts";
import { TRAFFIC_PROBLEMS } from "./traffic.ts";

/** A key is `label` or `label/variant`. Labels are promised to users: add rows, and rename no label. */
export const PROBLEMS = {
  ...BRIDGE_PROBLEMS,
  ...CLUSTER_PROBLEMS,
  ...DHCP_PROBLEMS,
  ...DOCTOR_PROBLEMS,
  ...HOST_PROBLEMS,
  ...IPV6_PROBLEMS,
  ...KUBERNETES_PROBLEMS,
  ...POLICY_PROBLEMS,
  ...POOL_PROBLEMS,
  ...PORT_PROBLEMS,
  ...PROVISION_PROBLEMS,
  ...ROUTER_PROBLEMS,
  ...SETTING_PROBLEMS,
  ...STORE_PROBLEMS,
  ...TRAFFIC_PROBLEMS,
};
type Table = typeof PROBLEMS;
export type ProblemKey = keyof Table;

type BeforeSlash<Key> = Key extends `${infer Head}/${string}` ? Head : Key;
/** Names a problem in `cocoon_net_warnings`, and a check of `doctor`. */
export type Label = BeforeSlash<ProblemKey>;

type NamesIn<Text> = Text extends `${string}{${infer Name}}${infer Rest}`
  ? Name | NamesIn<Rest>
  : never;
type FactNames<One> = NamesIn<One[keyof One]> | (One extends { why: string } ? never : "why");
type FactsOf<Key extends ProblemKey> = Key extends unknown ? FactNames<Table[Key]> : never;
type Given<Names extends string> = [Names] extends [never]
  ? [facts?: object]
  : [facts: Readonly<Record<Names, Fact>>];
export type FactsFor<Key extends ProblemKey> = Given<FactsOf<Key>>;

/** These problems may be reported by their cause alone. */
export type ExplainedLabel = {
  [Key in ProblemKey & Label]: FactsOf<Key> extends "why" ? Key : never;
}[ProblemKey & Label];

/** The compiler requires each fact that the row names. */
export const problemOf = <Key extends ProblemKey>(key: Key, ...[facts]: FactsFor<Key>): Report =>
  reportOf(PROBLEMS[key], facts);

/** The report of an {@link ExplainedLabel}. */
export function explain(label: Label, why: string): Report {
  const rows: Rows = PROBLEMS;
  return reportOf(rows[label] ?? {}, { why });
}

function reportOf(row: Row, facts: object | undefined): Report {
  const { severity = "warning", what = "", why = "{why}" } = row;
  const given = { ...facts };
  return { severity, what: fill(what, given), why: fill(why, given), ...fillRemedy(row, given) };
}

/** For a problem that has several remedies, each in a row of its own. */
export function remedyOf<Key extends ProblemKey>(
  key: Key,
  ...facts: Given<NamesIn<Table[Key][keyof Table[Key] & ("advice" | "run")]>>
): Remedy;
export function remedyOf(key: ProblemKey, facts: object = {}): Remedy {
  return fillRemedy(PROBLEMS[key], { ...facts });
}

/** The code in `status` and `cocoon_net_problems`, such as `pool-json` for `pool.json`. */
export const codeOf = (label: Label): string => label.toLowerCase().replaceAll(/\W+/g, "-");
