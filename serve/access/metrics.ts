// The server's Prometheus metrics. Nobody can make up a label's value: kinds and verbs are closed sets, and pools are counted.

import { Counter, Gauge, Histogram, Registry } from "prom-client";
import { registerProcess } from "#service/process-metrics.ts";
import { isPending } from "#core/ipam/pending.ts";
import { SECOND } from "#core/time.ts";
import type { Answer, Item, Request } from "#serve/objects.ts";
import type { Asked } from "./admission.ts";

/** Pools that have a name of their own in the metrics; the others are `other`. */
export const MAX_POOLS = 200;
/** From a claim that meets nobody to one that waits for a store that fails over. */
const BUCKETS = [0.0005, 0.001, 0.002, 0.004, 0.008, 0.012, 0.016, 0.025, 0.05, 0.1, 0.25, 1, 10];

/** Read at each scrape. */
export interface Observed {
  readonly pools: readonly Item<"pools">[];
  readonly requests: number;
  readonly watches: number;
}

export interface ServerMetrics {
  readonly registry: Registry;
  /** A change that was asked for; `answer` undefined: it failed. In milliseconds, as all here. */
  submitted(request: Request, answer: Answer | undefined, took: number): void;
  /** A change of this server was handed to the first who watches. */
  watched(lag: number): void;
  answered(asked: Asked, code: number, took: number): void;
  text(): Promise<string>;
}

export function createServerMetrics(observe: () => Observed): ServerMetrics {
  const registry = new Registry();
  registerProcess(registry);
  const registers = [registry];
  const histogram = <Label extends string>(name: string, help: string, labelNames: Label[]) =>
    new Histogram({ name, help, labelNames, registers, buckets: BUCKETS });
  const changes = histogram(
    "cocoon_net_serve_change_seconds",
    "Changes of objects, by kind, verb, pool and result: ok, failed, or why it was refused.",
    ["kind", "verb", "pool", "result"],
  );
  const requests = histogram(
    "cocoon_net_serve_request_seconds",
    "Requests other than watches, by kind, verb and status.",
    ["kind", "verb", "code"],
  );
  const lag = histogram(
    "cocoon_net_serve_watch_lag_seconds",
    "Time from a write request to its delivery to the first watcher.",
    [],
  );
  const exhausted = new Counter({
    name: "cocoon_net_serve_exhausted_total",
    help: "Claims refused because a pool had nothing left that fits.",
    labelNames: ["pool"],
    registers,
  });
  registerGauges(registry, observe);
  /** The series of each pool that has its own label. */
  const named = new Map<string, Map<string, Record<string, string>>>();
  const deleted = new Set<string>();
  /** Only a pool that exists gets a label. When none is left, it takes the label of a deleted pool. */
  const labelOf = (pool: string | undefined, exists: boolean): string => {
    if (pool === undefined) return "";
    if (named.has(pool)) return pool;
    if (!exists) return "other";
    const [unused] = deleted;
    if (named.size >= MAX_POOLS && unused !== undefined) {
      for (const labels of named.get(unused)?.values() ?? []) changes.remove(labels);
      exhausted.remove({ pool: unused });
      named.delete(unused);
      deleted.delete(unused);
    }
    if (named.size >= MAX_POOLS) return "other";
    named.set(pool, new Map());
    return pool;
  };
  return {
    submitted(request, answer, took) {
      const { verb, identity } = request;
      const result = answer === undefined ? "failed" : "item" in answer ? "ok" : answer.refused;
      const exists =
        answer !== undefined &&
        ("item" in answer ? !isPending(answer.item) : result === "exhausted");
      const pool = labelOf(poolOf(request, answer), exists);
      const labels = { kind: identity.kind, verb, pool, result };
      changes.observe(labels, took / SECOND);
      named.get(pool)?.set(`${identity.kind} ${verb} ${result}`, labels);
      if (exists && identity.kind === "pools" && verb === "delete" && named.has(pool))
        deleted.add(pool);
      else if (exists) deleted.delete(pool);
      if (result === "exhausted") exhausted.inc({ pool });
    },
    watched: (milliseconds) => lag.observe(milliseconds / SECOND),
    answered({ kind, verb }, code, took) {
      if (verb !== "watch") requests.observe({ kind, verb, code }, took / SECOND);
    },
    registry,
    text: () => registry.metrics(),
  };
}

/** The pool that a claim takes from, or the one that is changed itself. */
function poolOf(request: Request, answer: Answer | undefined): string | undefined {
  if (answer !== undefined && "refused" in answer && answer.refused === "exhausted")
    return answer.pool;
  if (request.identity.kind === "pools") return request.identity.name;
  if (answer !== undefined && "refused" in answer && answer.pool !== undefined) return answer.pool;
  const spec =
    answer !== undefined && "item" in answer
      ? answer.item.object.spec
      : "wanted" in request
        ? request.wanted.spec
        : {};
  return "poolRef" in spec ? spec.poolRef?.name : undefined;
}

function registerGauges(registry: Registry, observe: () => Observed): void {
  const registers = [registry];
  const ofPools = (
    name: string,
    help: string,
    read: (status: Item<"pools">["object"]["status"]) => Readonly<Record<string, number>>,
  ) =>
    new Gauge({
      name,
      help,
      labelNames: ["project", "pool", "state"],
      registers,
      collect() {
        this.reset();
        for (const { project, name: pool, object } of observe().pools.slice(0, MAX_POOLS))
          for (const [state, value] of Object.entries(read(object.status)))
            this.set({ project, pool, state }, value);
      },
    });
  ofPools(
    "cocoon_net_serve_addresses",
    "Addresses of each pool by state.",
    ({ capacity: { allocated, available } }) => ({ allocated, available }),
  );
  ofPools(
    "cocoon_net_serve_utilisation_ratio",
    "Share of each pool that is allocated.",
    (status) => ({
      allocated: status.utilizationPercent / 100,
    }),
  );
  const plain = (name: string, help: string, read: (observed: Observed) => number) =>
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read(observe()));
      },
    });
  plain("cocoon_net_serve_pools", "Number of pools.", ({ pools }) => pools.length);
  plain("cocoon_net_serve_requests", "Requests in progress.", ({ requests }) => requests);
  plain("cocoon_net_serve_watches", "Watches that are open.", ({ watches }) => watches);
}
