// The VMs of a node that is confirmed to be off. Each keeps its address until it starts elsewhere, its lease ends, or its block is reassigned.

import * as z from "zod/mini";
import { type Ip, parseIp } from "#core/address/address.ts";
import { type Prefix, singlePrefix } from "#core/address/prefix.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readNamed } from "#cluster/read-all.ts";
import { readAs } from "#cluster/records.ts";
import { type Move, moveSchema } from "./move-record.ts";
import { MAX_RESERVED } from "./reserved-names.ts";

const { from, home, lease, vm, reservedFor, policy } = moveSchema.shape;

/** Without a field `ip`, so that no release reads it as a reserved name. */
const schema = z.object({
  from,
  home,
  lease,
  vm,
  reservedFor,
  policy,
  /** The VM's trusted name. */
  name: z.optional(z.string()),
  /** The address is that of the VM's first interface. */
  isFirst: z.boolean(),
});
export type Orphan = z.infer<typeof schema>;

export function readOrphan(text = ""): Orphan | undefined {
  const read = readAs(schema, text);
  return "value" in read ? read.value : undefined;
}

export const isReserved = ({ vm: carried, reservedFor: name }: Orphan): boolean =>
  (carried?.reservation ?? name) !== undefined;

export const isExpired = (orphan: Orphan): boolean =>
  !isReserved(orphan) && !(Date.parse(orphan.lease?.until ?? "") > Date.now());

/** The MAC, ID or name under which a ledger has the VM's lease or reservation. */
export const holderName = (orphan: Orphan): string =>
  orphan.lease?.mac ??
  orphan.lease?.attached?.containerId ??
  orphan.vm?.reservation?.name ??
  orphan.reservedFor ??
  "";

/** The move as the dead node would have released it. */
export function releasedFor(move: Move, orphan: Orphan): Move {
  const released = {
    ...move,
    home: orphan.home,
    reservedFor: orphan.reservedFor,
    policy: orphan.policy,
  };
  return move.wakes === undefined
    ? { ...released, vm: orphan.vm, lease: orphan.lease }
    : { ...released, vm: { ...orphan.vm, lastLease: orphan.lease }, lease: undefined };
}

/** Leaves out the expired ones. */
export async function readOrphans({
  store,
  keys,
}: Pick<CentralStore, "store" | "keys">): Promise<ReadonlyMap<Ip, Orphan>> {
  const entries = await readNamed(store, keys.orphans(), MAX_RESERVED);
  return new Map(
    entries.flatMap(({ name, value }) => {
      const [ip, orphan] = [parseIp(name), readOrphan(value)];
      return ip === undefined || orphan === undefined || isExpired(orphan) ? [] : [[ip, orphan]];
    }),
  );
}

/** The cluster chooses a block with one of these addresses last. */
export const orphanedPrefixes = async (
  central: Pick<CentralStore, "store" | "keys">,
): Promise<readonly Prefix[]> => [...(await readOrphans(central)).keys()].map(singlePrefix);
