// The refusals of the VMs' policies as a metric. The kernel counts them.

import { Counter, type Registry } from "prom-client";

export function registerRefusals(
  registry: Registry,
  read: () => Promise<ReadonlyMap<string, number>>,
): void {
  new Counter({
    name: "cocoon_net_policy_refusals_total",
    help: "Packets that a VM's network policy has refused, in either direction. Only on a node with policies.",
    labelNames: ["policy"],
    registers: [registry],
    async collect() {
      const refusals = await read();
      this.reset();
      for (const [policy, packets] of refusals) this.inc({ policy }, packets);
    },
  });
}
