// Task: records which attached ports were deleted. Removes the record of a VM that only `attach` created, once the VM has neither a
// port nor a lease.

import { decideDeletedPorts, decideEndAbandoned, isAbandoned } from "#core/decide/vm-ports.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import type { PortGuards } from "#broker/guards/port-guards.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Leasing } from "./writer.ts";

/** Deletions within this time share a commit. */
const SETTLE = SECOND / 4;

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
    settle: SETTLE,
    trouble,
    async look() {
      if (bridge.attached.deleted().length > 0)
        await leasing.submitPatiently("LABEL", (state) =>
          decideDeletedPorts(state, bridge.attached.deleted()),
        );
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
  bridge.links.watch((index) => {
    if (bridge.attached.isDeleted(index)) keeper.touch();
  });
  return keeper;
}
