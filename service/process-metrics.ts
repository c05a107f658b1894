// What a process takes of its machine, read at each scrape.

import { readdirSync } from "node:fs";
import { Counter, Gauge, Registry, collectDefaultMetrics } from "prom-client";

/** What Prometheus' own libraries tell of a process. The default metrics of this one measure all the time, also when nobody asks. */
export function registerProcess(registry: Registry): void {
  const registers = [registry];
  new Counter({
    name: "process_cpu_seconds_total",
    help: "Processor time of the process, user and system.",
    registers,
    collect() {
      const { user, system } = process.cpuUsage();
      this.reset();
      this.inc((user + system) / 1e6);
    },
  });
  const gauge = (name: string, help: string, read: () => number) =>
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read());
      },
    });
  gauge("process_resident_memory_bytes", "Memory that the process holds.", () =>
    process.memoryUsage.rss(),
  );
  gauge(
    "process_open_fds",
    "File descriptors that the process has open.",
    () => readdirSync("/proc/self/fd").length,
  );
}

/** Adds prom-client's other process and Node.js metrics. They sample the event loop from then on, so call this at a scrape. */
export function registerRuntime(registry: Registry): void {
  if (registry.getSingleMetric("nodejs_version_info") !== undefined) return;
  const defaults = new Registry();
  collectDefaultMetrics({ register: defaults });
  for (const { name } of defaults.getMetricsAsArray()) {
    const metric = defaults.getSingleMetric(name);
    if (metric !== undefined && registry.getSingleMetric(name) === undefined)
      registry.registerMetric(metric);
  }
}
