// Reports the condition NetworkUnavailable of this machine's Node. A broker with a store follows no Nodes, so it reads its own.

import type { KubernetesNode } from "#api/kubernetes-nodes.ts";
import { problemOf } from "#core/problems/table.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";

/** Between two readings: while the condition is reported, and while it is not. */
const [RECHECK, PERIOD] = [10 * SECOND, MINUTE];
/** Kubernetes derives the taint from the condition, and would restore a deleted taint. */
const NETWORK_AVAILABLE = JSON.stringify({
  status: {
    conditions: [
      { type: "NetworkUnavailable", status: "False", reason: "CocoonNetIsUp", message: "" },
    ],
  },
});

export function reportCondition(
  health: Pick<Health, "warn">,
  own: () => KubernetesNode | undefined,
): void {
  health.warn("network-unavailable", () => {
    const { name: node = "", networkUnavailable: reason } = own() ?? {};
    if (reason === undefined) return undefined;
    return problemOf("network-unavailable", { node, reason, patch: NETWORK_AVAILABLE });
  });
}

/** Such a broker works without the API server, so a failure is only logged. */
export function followOwnNode(
  read: (signal: AbortSignal) => Promise<KubernetesNode | undefined>,
  health: Pick<Health, "warn">,
  log: (line: string) => void,
): Keeper {
  let own: KubernetesNode | undefined;
  let failure = "";
  reportCondition(health, () => own);
  return createKeeper({
    name: "kubernetes node",
    async look(signal) {
      own = await read(signal).catch(({ message }: Error) => {
        if (message !== failure && !signal.aborted) log(message);
        failure = message;
        return undefined;
      });
      return own?.networkUnavailable === undefined ? PERIOD : RECHECK;
    },
  });
}
