// Task: removes the record of a VM that only `attach` created, once the VM has neither a port nor a lease.

import { decideEndAbandoned, isAbandoned } from "#core/decide/vm-ports.ts";
import { MINUTE } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { PortGuards } from "#broker/guards/port-guards.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Leasing } from "./writer.ts";

export interface AbandonedVmsOptions {
  readonly leasing: Leasing;
  readonly bridge: Bridge;
  readonly ports: Pick<PortGuards, "watch">;
  readonly trouble: (error: Error) => void;
}

export function endAbandonedVms({ leasing, bridge, ports, trouble }: AbandonedVmsOptions): Keeper {
  const { ledger } = leasing;
  const keeper = createKeeper({
    name: "abandoned VMs",
    period: MINUTE,
    trouble,
    async look() {
      const names = Array.from(ledger.vms.all())
        .filter((vm) => isAbandoned(ledger, vm, bridge.attached))
        .map(({ name }) => name);
      if (names.length > 0)
        await leasing.submitPatiently("FORGET", (state) =>
          decideEndAbandoned(state, names, bridge.attached),
        );
    },
  });
  ports.watch((mac) => {
    const vm = ledger.vms.ofMac(mac);
    if (vm !== undefined && isAbandoned(ledger, vm, bridge.attached)) keeper.touch();
  });
  return keeper;
}
