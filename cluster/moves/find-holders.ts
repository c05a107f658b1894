// Finds the addresses of a VM or of a sticky name. The store is keyed by address, so this reads all records.

import type { Ip } from "#core/address/address.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { pagesOf } from "#cluster/read-all.ts";
import { readAddress } from "#cluster/records.ts";
import { readOrphans } from "./orphans.ts";
import { readMoves } from "./read-moves.ts";
import { readReserved, reservedKey } from "./reserved-names.ts";
import { findReserved } from "./stored-reservations.ts";

export interface HeldAddress {
  readonly ip: Ip;
  /** Absent while the address is on its way, or only reserved. */
  readonly node?: string;
}

/** `name`: a VM's MAC, name or ID, or a name for which addresses are kept. */
export async function findAddresses(
  central: CentralStore,
  name: string,
): Promise<readonly HeldAddress[]> {
  const { store, keys } = central;
  const found = new Map<Ip, HeldAddress>();
  const reservations = await findReserved(central, name);
  // A node refuses to release a static host. That address comes first, so that no other address of the VM has moved by then.
  for (const { ip, node, outsidePool } of reservations)
    if (outsidePool) found.set(ip, { ip, node });
  // A pod's is followed by its network and interface.
  const isKept = (sticky = ""): boolean => sticky.split(" ")[0] === name;
  for await (const { entries } of pagesOf(store, keys.pool()))
    for (const { key, value } of entries) {
      // Most are others', and are not parsed.
      if (!value.includes(JSON.stringify(name).slice(1, -1))) continue;
      const [ip, read] = [keys.addressIn(key), readAddress(value)];
      if (ip === undefined || "fault" in read) continue;
      const { node, state, sticky, mac, cocoon, attached } = read.value;
      const names = [mac, read.value.name, cocoon?.id, attached?.containerId];
      if (isKept(sticky) || (state === "leased" && names.includes(name)))
        found.set(ip, { ip, node });
    }
  for (const [ip, { name: own, lease, vm, from }] of await readOrphans(central)) {
    const { mac, vmID, attached } = lease ?? {};
    if ([own, mac, vmID, attached?.containerId, vm?.reservation?.name].includes(name))
      found.set(ip, { ip, node: from.node });
  }
  for (const { ip, node } of reservations) if (!found.has(ip)) found.set(ip, { ip, node });
  const reserved = readReserved((await store.get([reservedKey(keys, name)]))[0]?.value ?? "");
  // The VM may have got an ordinary address on a node to which its own could not be fetched.
  const home = reserved && found.get(reserved.ip)?.node;
  for (const { ip, node } of found.values()) if (reserved && node !== home) found.delete(ip);
  if (reserved !== undefined && !found.has(reserved.ip))
    found.set(reserved.ip, { ip: reserved.ip });
  for (const { ip, move } of await readMoves(central)) {
    const { mac, sticky, vmID, attached } = move.lease ?? {};
    if (isKept(sticky) || [mac, vmID, attached?.containerId].includes(name)) found.set(ip, { ip });
  }
  return [...found.values()];
}
