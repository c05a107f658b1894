// Finds the addresses of a VM or of a sticky name. The store is keyed by address, so this reads all records.

import type { Ip } from "#core/address/address.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { pagesOf } from "#cluster/read-all.ts";
import { type AddressRecord, readAddress, valueIn } from "#cluster/records.ts";
import type { Move } from "./move-record.ts";
import { type Orphan, readOrphans } from "./orphans.ts";
import { readMoves } from "./read-moves.ts";
import { readReserved, reservedKey } from "./reserved-names.ts";
import { findReserved } from "./stored-reservations.ts";

export interface HeldAddress {
  readonly ip: Ip;
  /** Absent while the address is on its way, or only reserved. */
  readonly node?: string;
}

type Located = Required<HeldAddress>;

/** Where the store has the name. */
interface Mentions {
  readonly reservations: readonly (Located & { readonly outsidePool?: boolean | undefined })[];
  /** Leases, and the addresses of a dead node's VMs. */
  readonly held: readonly Located[];
  /** The cluster's reservation. */
  readonly reserved: Ip | undefined;
  readonly moving: readonly Ip[];
}

/** `name`: a VM's MAC, name or ID, or a name for which addresses are kept. */
export async function findAddresses(
  central: CentralStore,
  name: string,
): Promise<readonly HeldAddress[]> {
  const { store, keys } = central;
  const reservations = await findReserved(central, name);
  const held = await findLeases(central, name);
  for (const [ip, orphan] of await readOrphans(central))
    if (namesOfOrphan(orphan).includes(name)) held.push({ ip, node: orphan.from.node });
  const [entry] = await store.get([reservedKey(keys, name)]);
  const reserved = readReserved(entry?.value ?? "")?.ip;
  const moves = (await readMoves(central)).filter(({ move }) => namesOfMove(move).includes(name));
  return addressesIn({ reservations, held, reserved, moving: moves.map(({ ip }) => ip) });
}

function addressesIn({ reservations, held, reserved, moving }: Mentions): readonly HeldAddress[] {
  // A node refuses to release a static host. That address comes first, so that no other address of the VM has moved by then.
  const hosts = reservations.filter(({ outsidePool }) => outsidePool);
  const found = new Map<Ip, HeldAddress>();
  for (const { ip, node } of [...hosts, ...held]) found.set(ip, { ip, node });
  for (const { ip, node } of reservations) if (!found.has(ip)) found.set(ip, { ip, node });
  if (reserved !== undefined) {
    // The VM may have got an ordinary address on a node to which its own could not be fetched.
    const home = found.get(reserved) ?? { ip: reserved };
    for (const { ip, node } of found.values()) if (node !== home.node) found.delete(ip);
    found.set(reserved, home);
  }
  for (const ip of moving) found.set(ip, { ip });
  return [...found.values()];
}

async function findLeases({ store, keys }: CentralStore, name: string): Promise<Located[]> {
  const found: Located[] = [];
  for await (const { entries } of pagesOf(store, keys.pool()))
    for (const entry of entries) {
      // Most are others', and are not parsed.
      if (!entry.value.includes(JSON.stringify(name).slice(1, -1))) continue;
      const [ip, copy] = [keys.addressIn(entry.key), valueIn(entry, readAddress)];
      if (ip && copy && namesOfCopy(copy).includes(name)) found.push({ ip, node: copy.node });
    }
  return found;
}

type Names = readonly (string | undefined)[];

/** A pod's sticky name is followed by its network and interface. */
const keptFor = (sticky = ""): string | undefined => sticky.split(" ")[0];

const namesOfCopy = ({ state, sticky, mac, name, cocoon, attached }: AddressRecord): Names => [
  keptFor(sticky),
  ...(state === "leased" ? [mac, name, cocoon?.id, attached?.containerId] : []),
];

const namesOfLease = (lease: Move["lease"]): Names => [
  lease?.mac,
  lease?.vmID,
  lease?.attached?.containerId,
];

const namesOfOrphan = ({ name, lease, vm }: Orphan): Names => [
  name,
  ...namesOfLease(lease),
  vm?.reservation?.name,
];

const namesOfMove = ({ lease }: Move): Names => [keptFor(lease?.sticky), ...namesOfLease(lease)];
