// The list of problems and the forecast as metrics: codes and counts only.

import { Gauge, type Registry } from "prom-client";
import type { Forecast, Problem } from "#api/problems.ts";
import { SECOND } from "#core/time.ts";

export function registerProblems(
  registry: Registry,
  problems: () => Promise<readonly Problem[]>,
  forecast: () => Forecast,
): void {
  new Gauge({
    name: "cocoon_net_problems",
    help: "Entries in the list of problems that status and doctor show.",
    labelNames: ["code", "severity"],
    registers: [registry],
    async collect() {
      const found = await problems();
      this.reset();
      for (const { code, severity } of found) this.inc({ code, severity });
    },
  });
  new Gauge({
    name: "cocoon_net_pool_full_timestamp_seconds",
    help: "When the pool is forecast to be full, in seconds since 1970; 0 without a forecast.",
    registers: [registry],
    collect() {
      this.set(Math.round((forecast().fullAt ?? 0) / SECOND));
    },
  });
}
