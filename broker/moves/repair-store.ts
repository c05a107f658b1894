// Without a cloud, two nodes settle who has an address when one of them differs from the store. The move's record carries the question.

import type { Ip } from "#core/address/address.ts";
import { hasAddress } from "#core/holdings/holdings.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { LinkWitness } from "#core/ports.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { type Move, leavingChanges } from "#cluster/moves/move-record.ts";
import type { KnownMove } from "#cluster/moves/read-moves.ts";
import type { KeyChange } from "#cluster/store.ts";
import { isHosted } from "#broker/cluster/link-checks.ts";
import type { addressSteps } from "./address-steps.ts";
import type { MovePorts } from "./move-ports.ts";

export interface RepairOptions {
  readonly ledger: Ledger;
  readonly steps: Pick<ReturnType<typeof addressSteps>, "inPoolFile" | "drop">;
  readonly ports: Pick<MovePorts, "isPresent">;
  readonly link: LinkWitness | undefined;
}

/** Returns the node's answer, or undefined if it has to check again later. */
export async function answerRepair(
  options: RepairOptions,
  central: CentralStore,
  { ip, entry: { key }, move }: KnownMove,
): Promise<readonly KeyChange[] | undefined> {
  const has = await options.steps.inPoolFile(ip, hasAddress);
  if (move.repair === "asked") {
    if (has) return [{ key }];
    // A third node may serve it, cut off from the store.
    if (await isHosted(options.link, ip, move.home)) return undefined;
    return leavingChanges(central, ip, move);
  }
  if (!has || !isNeeded(options, ip, move)) {
    await options.steps.drop(ip);
    return [{ key }];
  }
  if (move.repair === "conflict") return undefined;
  const conflict: Move = { ...move, repair: "conflict", refused: "both nodes use it" };
  return [{ key, value: JSON.stringify(conflict) }];
}

function isNeeded(
  { ledger, ports }: RepairOptions,
  ip: Ip,
  { repair, lease: other }: Move,
): boolean {
  const lease = ledger.lease(ip);
  if (lease?.state !== "leased") return ledger.reservations.at(ip) !== undefined;
  // An old copy of the lease of a VM that the other node has.
  const isCopy = repair === "taken" && lease.mac !== undefined && lease.mac === other?.mac;
  return !isCopy || ports.isPresent(lease.mac);
}
