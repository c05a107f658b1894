// A person frees all that a node has: in its cloud first, so that nobody gets an address that still reaches its machine.

import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readRules } from "#cluster/cluster-settings.ts";
import { type Leaving, forgetNode } from "#cluster/forget-node.ts";
import { holdPlace } from "#cluster/takeover/claim.ts";
import type { CloudHands, NodeMachine } from "#cluster/reclaim/cloud-hands.ts";
import { detachInTransit } from "./detach-in-transit.ts";

export interface FreeingByHand {
  readonly central: CentralStore;
  readonly hands: Pick<CloudHands, "look" | "take">;
  readonly leaving: Leaving;
  /** Undefined where nothing is to be taken away in a cloud. */
  readonly machine: NodeMachine | undefined;
  readonly progress: <Result>(text: string, work: () => Promise<Result>) => Promise<Result>;
  readonly signal: AbortSignal;
}

/** Cut off anywhere, it can be done again. Throws `stale-call` where another machine is taking the node's place. */
export async function freeByHand(options: FreeingByHand): Promise<void> {
  const { central, hands, leaving, machine, progress } = options;
  const { node } = leaving;
  // A machine that takes the node's place needs what is deleted here.
  const session = await central.store.session((await readRules(central)).thresholds.session);
  try {
    const token = await holdPlace(central, leaving, session);
    const signal = AbortSignal.any([options.signal, session.ended]);
    if (machine !== undefined)
      await progress(`detaching the addresses of ${node} in the cloud`, async () => {
        await hands.take(machine, signal);
        const { state, holds } = await hands.look(machine, signal);
        if (state === "running")
          throw new BrokerError("not-confirmed", `${node} was switched on meanwhile`, {
            hint: "power the machine off, then run the same command again",
          });
        if (holds.length === 0) return;
        throw new BrokerError("cloud-unavailable", `its machine still has ${holds.join(" ")}`, {
          hint: "run the same command again to resume",
        });
      });
    if (leaving.inTransit.length > 0)
      await progress("detaching addresses that were being moved", () =>
        detachInTransit(central, hands, leaving.inTransit, signal),
      );
    await progress(`forgetting ${node}`, () => forgetNode(central, leaving, [token]));
  } finally {
    await session.close();
  }
}
