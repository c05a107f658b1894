// Shows the addresses that wait for the VMs of a forgotten node.

import type { Ip } from "#core/address/address.ts";
import { BlockIndex } from "#core/cluster/block-index.ts";
import { isSame } from "#core/cluster/move.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { type Orphan, isReserved, readOrphans } from "#cluster/moves/orphans.ts";
import { readBlocks } from "#cluster/registration.ts";
import type { Context } from "#cli/context.ts";
import { formatTable } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";

export interface WaitingAddress {
  readonly ip: Ip;
  /** The node on which the VM ran. */
  readonly node: string;
  /** The VM gets the address where it starts under this name. */
  readonly name: string | undefined;
  readonly mac: string | undefined;
  /** RFC 3339. A reserved address waits without an end. */
  readonly until: string | undefined;
}

function waitingAddress(ip: Ip, orphan: Orphan): WaitingAddress {
  const { from, name, lease, vm: { reservation } = {} } = orphan;
  return {
    ip,
    node: from.node,
    name,
    mac: lease?.mac ?? (reservation?.kind === "mac" ? reservation.name : undefined),
    until: isReserved(orphan) ? undefined : lease?.until,
  };
}

export const waitingAddresses = (orphans: ReadonlyMap<Ip, Orphan>): readonly WaitingAddress[] =>
  [...orphans].map(([ip, orphan]) => waitingAddress(ip, orphan));

/** An interrupted `node forget` leaves such keys for a node that may have come back. */
export async function readWaiting(central: CentralStore): Promise<readonly WaitingAddress[]> {
  const orphans = await readOrphans(central);
  const index = new BlockIndex(
    orphans.size === 0 ? [] : await readBlocks(central.store, central.keys),
  );
  return [...orphans]
    .filter(([ip, { from }]) => !index.around(ip).some((block) => isSame(block, from)))
    .map(([ip, orphan]) => waitingAddress(ip, orphan));
}

export function noteWaiting({ terminal, now }: Context, waiting: readonly WaitingAddress[]): void {
  const { length } = waiting;
  if (length === 0) return;
  terminal.err(
    `note: ${length === 1 ? "1 address stays with its VM" : `${length} addresses stay with their VMs`}: start a VM under its name on another node, or run cocoon-net move ADDRESS --to NODE\n`,
  );
  const rows = waiting.map(({ ip, node, name, mac, until }) => [
    ip,
    node,
    name ?? "-",
    mac ?? "-",
    until === undefined ? "reserved" : relative(Date.parse(until), now()),
  ]);
  terminal.err(formatTable(["ADDRESS", "RAN ON", "NAME", "MAC", "UNTIL"], rows));
}
