// The machine was started anew: no container of before lives, and its addresses wait for no further evidence.

import type { Ip } from "#core/address/address.ts";
import type { Decision } from "./effects.ts";
import { isJudged, isOfEarlierBoot } from "./liveness.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { Draft } from "./decision-draft.ts";
import type { DecisionTime } from "#core/time.ts";

/** The address is held for a container of an earlier boot. */
const isLeft = (lease: Lease, bootId: string): boolean =>
  lease.attachment !== undefined && isOfEarlierBoot(lease.attachment, bootId) && isJudged(lease);

/** Whether {@link decideReboot} has anything to look at. */
export const isAfterReboot = (ledger: Ledger, bootId: string): boolean =>
  [...ledger.leases()].some((lease) => isLeft(lease, bootId));

/**
 * Ends the containers' leases of earlier boots. Guests and Cocoon's VMs keep theirs, a sticky address waits for its name, and one that a
 * process's namespace has now (`inNamespace`) is left for the reconciler to look at twice.
 */
export function decideReboot(
  ledger: Ledger,
  inNamespace: ReadonlySet<Ip>,
  moment: DecisionTime,
): Decision<{ readonly released: number }> {
  const draft = new Draft(ledger);
  let released = 0;
  for (const lease of ledger.leases()) {
    if (!isLeft(lease, moment.bootId) || inNamespace.has(lease.ip)) continue;
    draft.orphaned(lease, "earlier-boot");
    draft.release(lease, moment.now, "gone");
    released++;
  }
  return draft.decision({ released });
}
