// A store that was rolled back may have lost that an address moved. Until every node has checked it, an address changes hands only
// if a living node releases it.

import * as z from "zod/mini";
import type { Ip } from "#core/address/address.ts";
import { containsIp, formatPrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { awaitsRollCall } from "#core/moves/next-action.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readRollCall, rollCallAfter } from "#cluster/roll-call.ts";
import { settle } from "#cluster/settle.ts";
import type { Entry, KeyChange, Revision } from "#cluster/store.ts";
import { typedMove } from "./move-codec.ts";
import type { Move } from "./move-record.ts";
import type { KnownMove } from "./read-moves.ts";

/** The node `by` took the step, in a move to the node `to`. */
export const lastStepSchema = z.object({ by: z.string(), to: z.string() });

/** The keys that a node writes with each step of a move. */
export function lastStep({ keys }: CentralStore, by: string, to: string): readonly KeyChange[] {
  return [
    { key: keys.lastMove, value: JSON.stringify({ by, to }) },
    { key: keys.lastMoveBy(by), value: "{}" },
  ];
}

const isUnconfirmed = (move: Move, writtenAt: Revision, marker: Entry): boolean =>
  awaitsRollCall(typedMove(move), writtenAt < marker.revision);

/** The moves that must wait, and the nodes for which they wait. */
export async function awaitingChecks(
  central: CentralStore,
  moves: readonly KnownMove[],
  marker: Entry | undefined,
): Promise<{ readonly ips: readonly Ip[]; readonly nodes: readonly string[] }> {
  const unconfirmed = moves.filter(
    ({ move, entry }) => marker !== undefined && isUnconfirmed(move, entry.revision, marker),
  );
  const nodes = unconfirmed.length > 0 ? (await rollCallAfter(central, marker)).unchecked : [];
  return { ips: nodes.length === 0 ? [] : unconfirmed.map(({ ip }) => ip), nodes };
}

/** Whether a key of this revision is older than the store's last restore. */
export async function isBeforeRestore(central: CentralStore, revision: Revision): Promise<boolean> {
  const [marker] = await central.store.get([central.keys.rollback]);
  return marker !== undefined && revision < marker.revision;
}

interface Exceptions {
  /** Nodes that need not check the store. */
  readonly nodes?: readonly string[];
  /** A move under way, with the revision of its record. It waits only if it is unconfirmed. */
  readonly begun?: { readonly move: Move; readonly revision: Revision };
}

/** Throws `not-ready` while another node may serve `subject` without the store's knowledge. */
export async function requireChecked(
  central: CentralStore,
  subject: string,
  { nodes = [], begun }: Exceptions = {},
): Promise<void> {
  const [marker] = await central.store.get([central.keys.rollback]);
  if (marker === undefined) return;
  if (begun !== undefined && !isUnconfirmed(begun.move, begun.revision, marker)) return;
  const { unchecked } = await rollCallAfter(central, marker);
  const node = unchecked.find((name) => !nodes.includes(name));
  if (node !== undefined) throw mayServe(node, subject);
}

/**
 * Throws `not-ready` if a node remembers the address on a node that has not checked the restored store. An address that has returned
 * to its block has no key to remember, so `home`, the node of that block, must have checked too.
 */
export async function refuseWithheld(
  central: CentralStore,
  ip: Ip,
  home: string | undefined,
): Promise<void> {
  const { withheld, unchecked } = await readRollCall(central);
  const holder = withheld.find(({ prefix }) => containsIp(prefix, ip))?.node;
  const node = holder ?? unchecked.find((name) => name === home);
  if (node !== undefined) throw mayServe(node, ip);
}

/** Throws `not-confirmed` if a node remembers blocks under this name. A new machine would get them, and check in their owner's place. */
export async function refuseLostName(
  central: Pick<CentralStore, "store" | "keys">,
  node: string,
): Promise<void> {
  const lost = (await readRollCall(central)).withheld.find((block) => block.node === node);
  if (lost === undefined) return;
  throw new BrokerError(
    "not-confirmed",
    `the name ${node} belongs to a machine that may serve ${formatPrefix(lost.prefix)}, which the restored store lacks`,
    {
      hint: `give this machine its own --node-name. If the other one is permanently off, or is this machine with an emptied state folder: cocoon-net reclaim resume --without ${node}`,
    },
  );
}

function mayServe(node: string, subject: string): BrokerError {
  return new BrokerError(
    "not-ready",
    `${node} may serve ${subject}: it has not checked the store since a restore or a pause of reclaim`,
    {
      hint: `start its broker; if no address has moved to ${node} since the backup: cocoon-net reclaim resume --without ${node}`,
    },
  );
}

/** The operator's word replaces the node's check. Throws `unknown-lease` if nothing waits for that node. */
export async function skipCheck(central: CentralStore, node: string): Promise<void> {
  const { store, keys } = central;
  if (!(await readRollCall(central)).unchecked.includes(node))
    throw new BrokerError("unknown-lease", `nothing waits for a node ${node} to check the store`, {
      hint: "cocoon-net reclaim list names the nodes that have not checked it",
    });
  await settle(store, [], [{ key: keys.rollbackCheck(node), value: "{}" }]);
}
