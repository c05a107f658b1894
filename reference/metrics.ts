// The reference of metrics, read from the registries of an idle broker and an idle server.

import type { Registry } from "prom-client";
import { createMetrics } from "#broker/telemetry/metrics.ts";
import { registerRefusals } from "#broker/telemetry/policy-metrics.ts";
import { registerProblems } from "#broker/telemetry/problem-metrics.ts";
import { createServerMetrics } from "#serve/access/metrics.ts";
import { code, table } from "./table.ts";

const metricTable = (registry: Registry): string =>
  table(
    ["metric", "type", "labels", "meaning"],
    registry
      .getMetricsAsArray()
      .toSorted((one, other) => (one.name < other.name ? -1 : 1))
      .map((metric) => [
        code(metric.name),
        String(metric.type),
        "labelNames" in metric && Array.isArray(metric.labelNames)
          ? metric.labelNames.join(", ")
          : "",
        metric.help,
      ]),
  );

export async function metricsReference(): Promise<string> {
  const broker = createMetrics();
  broker.observe(() => ({
    since: 0,
    pools: [],
    blocks: 1,
    isGrowing: false,
    activeGuestLeases: 0,
    spoolDepth: 0,
    serving: true,
    warnings: [],
    cluster: { member: true, lag: 0, unsynced: 0 },
    dhcpReceived: {},
    dhcpDropped: new Map(),
  }));
  registerProblems(
    broker.registry,
    async () => [],
    () => ({ trend: "unknown", text: "" }),
  );
  registerRefusals(broker.registry, async () => new Map());
  // Some metrics are registered at the first scrape.
  await broker.text();
  const server = createServerMetrics(() => ({ pools: [], requests: 0, watches: 0 }));
  return `# Metrics

## The broker

The broker serves \`/metrics\` on \`--metrics-addr\` and on its socket. Labels never hold the name of a pod or VM.
Only a node with a central store has the \`cocoon_net_cluster_\` metrics.

${metricTable(broker.registry)}
## cocoon-net serve

${metricTable(server.registry)}`;
}
