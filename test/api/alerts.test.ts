// The alert rules that the package brings, by Prometheus' own tool: each is raised by what it is about, and none on a sound node.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { z } from "zod";
import { createMetrics } from "#broker/telemetry/metrics.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const FILE = join(import.meta.dirname, "../../packaging/alerts.yaml");
const NODE = "node-1:9092";
const ruleSchema = z.object({
  alert: z.string(),
  expr: z.string(),
  labels: z.record(z.string(), z.string()),
  annotations: z.record(z.string(), z.string()),
});
const fileSchema = z.object({ groups: z.array(z.object({ rules: z.array(ruleSchema) })) });
const rules = fileSchema
  .parse(parse(await readFile(FILE, "utf8")))
  .groups.flatMap((group) => group.rules);

/** A value for half an hour, one a minute; and a count that grows once, ten minutes before the end. */
const always = (value: number): string => `${value}x30`;
const ONCE = "0x20 1x10";

const free = 'cocoon_net_addresses{pool="node",state="free"}';
const leased = 'cocoon_net_addresses{pool="node",state="leased"}';
const eventOf = (event: string): string => `cocoon_net_events_total{event="${event}"}`;

type Texts = Readonly<Record<string, string>>;
const byState: readonly (readonly [alert: string, metrics: Texts, labels: Texts])[] = [
  ["CocoonNetDown", { up: "1x10 0x20", cocoon_net_serving: "1x10" }, {}],
  [
    "CocoonNetPoolRunningOut",
    {
      'cocoon_net_problems{code="pool-filling"}': always(1),
      cocoon_net_pool_full_timestamp_seconds: always(9_000),
    },
    { code: "pool-filling" },
  ],
  [
    "CocoonNetBlockConflict",
    { 'cocoon_net_warnings{about="cluster-conflict"}': always(1) },
    { about: "cluster-conflict" },
  ],
  ["CocoonNetStoreFilling", { 'cocoon_net_warnings{about="store-space"}': always(1) }, {}],
  ["CocoonNetNotServing", { cocoon_net_serving: always(0) }, {}],
  ["CocoonNetPoolNearlyFull", { [free]: always(9), [leased]: always(91) }, { pool: "node" }],
  ["CocoonNetWarns", { 'cocoon_net_warnings{about="ledger"}': always(1) }, { about: "ledger" }],
  ["CocoonNetOtherDhcpServer", { cocoon_net_dhcp_rogue_servers: always(1) }, {}],
  ["CocoonNetNotMember", { cocoon_net_cluster_member: always(0) }, {}],
  ["CocoonNetStoreBehind", { cocoon_net_cluster_lag_seconds: always(301) }, {}],
];
const byEvent = [
  ["CocoonNetPoolExhausted", "pool.exhausted"],
  ["CocoonNetNodeOver", "node.over"],
  ["CocoonNetNodeMissing", "node.missing"],
  ["CocoonNetNodeCutOff", "node.running"],
  ["CocoonNetReclaimSuspended", "reclaim.suspended"],
  ["CocoonNetReclaimFailed", "reclaim.failed"],
] as const;
const sound = {
  up: always(1),
  cocoon_net_serving: always(1),
  [free]: always(10),
  [leased]: always(90),
  cocoon_net_dhcp_rogue_servers: always(0),
  cocoon_net_cluster_member: always(1),
  cocoon_net_cluster_lag_seconds: always(300),
  ...Object.fromEntries(byEvent.map(([, event]) => [eventOf(event), always(7)])),
};

test("each rule is tried here", () => {
  const tried = [...byState, ...byEvent].map(([alert]) => alert);
  expect(tried.toSorted()).toEqual(rules.map(({ alert }) => alert).toSorted());
});

test.each(byState)("%s", (alert, metrics, labels) => check(metrics, [{ alert, labels }]));

test.each(byEvent)("%s is raised by %s", (alert, event) =>
  check({ [eventOf(event)]: ONCE }, [{ alert, labels: { event } }]),
);

test("a sound node raises none", () => check(sound, []));

test("a pool that is leased to deleted VMs is not nearly full", async () => {
  const wrapped = { [free]: always(0), [leased]: always(100) };
  const available = 'cocoon_net_addresses_available{pool="node"}';
  await check({ ...wrapped, [available]: always(10) }, []);
  await check({ ...wrapped, [available]: always(9) }, [
    { alert: "CocoonNetPoolNearlyFull", labels: { pool: "node" } },
  ]);
});

test("few free addresses, or none for a moment, are no trouble as long as the node gets more by itself", async () => {
  const few = { [free]: always(6), [leased]: always(94), [eventOf("pool.exhausted")]: ONCE };
  await check({ ...few, cocoon_net_pool_growing: always(1) }, []);
  const refused = { alert: "CocoonNetPoolExhausted", labels: { event: "pool.exhausted" } };
  await check({ ...few, cocoon_net_pool_growing: always(0) }, [
    { alert: "CocoonNetPoolNearlyFull", labels: { pool: "node" } },
    refused,
  ]);
  const inVain = { ...few, 'cocoon_net_warnings{about="growth"}': always(1) };
  await check({ ...inVain, cocoon_net_pool_growing: always(1) }, [
    { alert: "CocoonNetWarns", labels: { about: "growth" } },
    refused,
  ]);
});

test("a broker that has just begun tells of every event that a rule reads: none yet", async () => {
  const told = await createMetrics().text();
  for (const [, event] of byEvent) expect(told).toContain(`${eventOf(event)} 0`);
});

interface Raised {
  readonly alert: string;
  readonly labels: Texts;
}

/** After half an hour of these metrics exactly these alerts are there. */
async function check(metrics: Texts, expected: readonly Raised[]) {
  await using folder = await temporaryFolder();
  const series = Object.entries(metrics).map(([name, values]) => ({
    series: name.endsWith("}")
      ? name.replace("}", `,instance="${NODE}"}`)
      : `${name}{instance="${NODE}"}`,
    values,
  }));
  const tests = rules.map(({ alert, labels, annotations }) => ({
    eval_time: "30m",
    alertname: alert,
    exp_alerts: expected
      .filter((one) => one.alert === alert)
      .map((one) => ({
        // The store is one for all nodes.
        exp_labels: {
          ...labels,
          ...one.labels,
          ...(alert === "CocoonNetStoreFilling" ? {} : { instance: NODE }),
        },
        exp_annotations: Object.fromEntries(
          Object.entries(annotations).map(([name, text]) => [
            name,
            fill(text, { ...one.labels, instance: NODE }),
          ]),
        ),
      })),
  }));
  const path = join(folder.path, "test.yaml");
  const plan = {
    rule_files: [FILE],
    tests: [{ interval: "1m", input_series: series, alert_rule_test: tests }],
  };
  await writeFile(path, stringify(plan));
  await run(["promtool", "test", "rules", path]);
}

const fill = (text: string, labels: Texts): string =>
  text.replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, (_, name: string) => labels[name] ?? "");
