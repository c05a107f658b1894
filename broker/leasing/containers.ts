// What the CNI verbs ask of the ledger, put through the one writer.

import type { Ip } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import { availableIn } from "#core/decide/capacity.ts";
import { decideAttach, fits, type AttachOutcome, type AttachRequest } from "#core/decide/attach.ts";
import {
  type CollectRequest,
  type DetachRequest,
  type Released,
  decideCollect,
  decideConfirm,
  decideDetach,
} from "#core/decide/detach.ts";
import { type ContainerOwner, type Lease } from "#core/ledger/lease.ts";
import type { Pool } from "#core/address/range.ts";
import { vmOfAttachment } from "#core/ledger/vm.ts";
import type { Gate } from "./gate.ts";
import { type HolderSearch, submitChecked } from "./holder-check.ts";
import type { Vms } from "./vms.ts";
import type { Leasing } from "./writer.ts";

export interface ContainersOptions {
  readonly leasing: Leasing;
  readonly vms?: Pick<Vms, "recordOf" | "makeRoom">;
  readonly gate: Gate;
  readonly routeStands: (ip: Ip) => Promise<boolean>;
  readonly holders?: HolderSearch | undefined;
}

export const detach = (leasing: Leasing, request: DetachRequest): Promise<Released> =>
  leasing.submit("DEL", (state, moment) => decideDetach(state, request, moment));

export function createContainers(options: ContainersOptions) {
  const { leasing, vms, gate, holders, routeStands } = options;
  const { ledger } = leasing;
  const refuseWhenClosed = (isRepeat: boolean): void => {
    const verdict = gate.verdict();
    if (verdict.answer === "allocate" || (isRepeat && verdict.repeatsAdd)) return;
    throw new BrokerError("not-ready", `this node allocates no addresses: ${verdict.why}`, {
      hint: "send the pod to another node; cocoon-net status shows this node's state",
    });
  };
  return {
    async attach(request: AttachRequest): Promise<AttachOutcome> {
      const held = ledger.heldByContainer(request.owner);
      refuseWhenClosed(fits(held, request));
      const vm = vmOfAttachment(request.owner, request.attachment);
      const cocoon = vm && (await vms?.recordOf(vm, request.requested.length > 0));
      if (vm !== undefined && held.length === 0)
        await gate.elsewhere?.bring({
          name: vm.nic === 0 ? cocoon?.name : undefined,
          attached: { id: vm.id, requested: request.requested[0] },
        });
      const identified = cocoon === undefined ? request : { ...request, cocoon };
      const add = (): Promise<AttachOutcome> =>
        submitChecked(leasing, { holders, pool: request.pool }, "ADD", (state, moment) =>
          decideAttach(state, identified, moment),
        );
      holders?.catchUp();
      let outcome = await add();
      while (outcome.kind === "refused" && (await vms?.makeRoom(request.pool, outcome.error)))
        outcome = await add();
      // The process may have stood still meanwhile. The runtime sends a DEL for what failed.
      refuseWhenClosed(
        outcome.kind === "attached" && outcome.leases.every(({ ip }, set) => ip === held[set]?.ip),
      );
      return outcome;
    },
    confirm: ({
      owner,
      sequences,
    }: {
      readonly owner: ContainerOwner;
      readonly sequences: readonly number[];
    }): Promise<void> =>
      leasing.submitPatiently("CONFIRM", (state) => decideConfirm(state, { owner, sequences })),
    detach: (request: DetachRequest): Promise<Released> => detach(leasing, request),
    collect: (request: CollectRequest): Promise<Released> =>
      leasing.submit("GC", (state, moment) => decideCollect(state, request, moment)),
    check: (owner: ContainerOwner): readonly Lease[] => ledger.heldByContainer(owner),
    routeStands,
    available: (pool: Pool): bigint => availableIn(ledger, pool),
  };
}
