// A cluster whose nodes die, a cloud that says what became of their machines, and reclaimers for whom time passes quickly.

import { systemClock } from "#service/system-clock.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import type { CloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { createReclaimer } from "#cluster/reclaim/reclaimer.ts";
import type { ReclaimEvent } from "#core/events.ts";
import type { MachineState } from "#core/cluster/reclaim.ts";
import { CONFIG, type TestCluster, testCluster } from "./central-store.ts";
import { joinAs } from "./join-as.ts";

/** Seconds of the thresholds that pass in one of ours. */
const SPEED = 20;
const thresholds = { session: 2, alert: 1, giveUp: 2, fence: 5, reuse: 1, reuseAtMost: 2 };

export interface ReclaimWorld extends TestCluster {
  /** By node. */
  readonly machines: Map<string, MachineState>;
  /** What was taken away in the cloud, in order. */
  readonly taken: string[];
  readonly hands: CloudHands;
  /** A node with a block of its own, whose session ends at once: nobody hears of it. */
  die(node: string, state?: MachineState["state"]): Promise<void>;
  /** Runs until it is disposed; `open` in the place of an own client of the store. */
  reclaimer(name: string, open?: () => Promise<CentralStore>): Reclaiming;
}
export interface Reclaiming extends AsyncDisposable {
  readonly told: readonly ReclaimEvent[];
  steps(): readonly string[];
}

export async function reclaimWorld(rules: object = {}, address?: string): Promise<ReclaimWorld> {
  const cluster = await testCluster(
    { ...CONFIG, reclaim: "automatic", thresholds, ...rules },
    address,
  );
  const machines = new Map<string, MachineState>();
  const taken: string[] = [];
  const hands: ReclaimWorld["hands"] = {
    look: async ({ node }) => machines.get(node) ?? { state: "absent", holds: [] },
    async take({ node }) {
      const { state, holds } = machines.get(node) ?? { state: "absent", holds: [] };
      if (state === "running") throw new Error(`${node} runs, and something was taken from it`);
      taken.push(...holds);
      machines.set(node, { state, holds: [] });
    },
    async give({ node }) {
      throw new Error(`${node} was given something`);
    },
  };
  return {
    ...cluster,
    machines,
    taken,
    hands,
    async die(node, state = "stopped") {
      const about = { fence: thresholds.fence, machine: { platform: "gke", instance: node } };
      const { session } = await joinAs(cluster, { node, about });
      machines.set(node, { state, holds: [`alias of ${node}`] });
      await session.close();
    },
    reclaimer(name, open = () => cluster.another()) {
      const told: ReclaimEvent[] = [];
      const stop = new AbortController();
      const running = createReclaimer({
        open,
        name,
        hands,
        clock: { boottime: () => systemClock.boottime() * SPEED },
        tell: (event) => void told.push(event),
        trouble: () => undefined,
      }).run(stop.signal);
      return {
        told,
        steps: () => told.flatMap((event) => (event.event === "reclaim.step" ? event.step : [])),
        async [Symbol.asyncDispose]() {
          stop.abort();
          await running;
        },
      };
    },
  };
}
