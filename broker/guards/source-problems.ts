// Chooses the remedy for a VM that sends from an address that is not its own: only a command that the broker will accept.

import { type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import {
  type NodeSite,
  sourceFault,
  spareAddressFault,
  staticHostFault,
} from "#core/address/node-site.ts";
import { singlePrefix } from "#core/address/prefix.ts";
import { vmNameOf } from "#core/ledger/vm.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import { isOfPool } from "#core/space/pool.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";

interface Sender {
  readonly port: string;
  readonly mac: Mac;
  readonly ip: Ip;
  /** The MAC that has leased `ip`. */
  readonly lessee: Mac | undefined;
  /** The frame's source, if that is the twin of `ip`. */
  readonly twin?: Ip | undefined;
  /** The target, if the frame is an ARP request. */
  readonly askedFor?: Ip | undefined;
  /** The port has its addresses from CNI, so a reservation would give it none. */
  readonly isOfCni?: boolean;
}

export function sourceProblem(
  { leases, options: { ledger, pool } }: Pick<Bridge, "leases" | "options">,
  site: NodeSite,
  { port, mac, ip, lessee, twin, askedFor, isOfCni = false }: Sender,
): Report {
  const record = ledger.vms.ofMac(mac) ?? (lessee && ledger.vms.ofMac(lessee));
  const [lease] = ledger.heldByGuest(mac);
  const name = record?.name ?? (lease && vmNameOf(lease)) ?? `vm-${mac.replaceAll(":", "")}`;
  // A command replaces the MACs, the sources or the members, so it repeats the present ones.
  const macs = [...new Set([...(record?.macs ?? []), lessee ?? mac, mac])].join(",");
  const source = twin === undefined ? ip : `${twin}, the twin of ${ip}`;
  const facts = { port, mac, ip, source, name, macs };
  const refused = (owner: string) => problemOf("dropped frames/foreign", { ...facts, owner });
  if (ipFamily(ip) === 6) return refused("not the twin of one of its addresses");
  const reservation = ledger.reservations.at(ip);
  const floating = (others: readonly string[]) => {
    const members = [...new Set([...others, name])].flatMap((one) => ["--vm", one]);
    return problemOf("dropped frames/floating", { ...facts, members });
  };
  if (reservation?.members !== undefined) return floating(reservation.members);
  if (lessee !== undefined)
    return (ledger.vms.ofMac(lessee) ?? record) === record
      ? problemOf("dropped frames/leased", { ...facts, lessee })
      : refused(`leased to ${lessee}`);
  if (reservation !== undefined) return refused("reserved for another holder");
  if (ledger.lease(ip)?.state === "leased") return refused("leased to another holder");
  const isReservable = isOfPool(pool, ip) || staticHostFault(site, ip) === undefined;
  if (isReservable && !isOfCni && leases.of(mac).length === 0)
    return problemOf("dropped frames/static", facts);
  if (isOfPool(pool, ip) || spareAddressFault(site, ip) === undefined) return floating([]);
  if (twin !== undefined) return refused("not leased to it");
  const network = sourceFault(site, singlePrefix(ip));
  if (network !== undefined) return refused(`not leased to it, and lies in ${network}`);
  // The node routes a source through the VM's own address.
  if (!isOfCni && leases.of(mac).length === 0) return refused("not an address of this node");
  // A VM that looks for a neighbour of another network has that network's settings, and routes nothing through the node.
  if (
    askedFor !== undefined &&
    askedFor !== ip &&
    sourceFault(site, singlePrefix(askedFor)) === undefined
  )
    return refused("not an address of this node");
  const sources = [...(record?.sources ?? []), `${ip}/32`].join(",");
  return problemOf("dropped frames/routed", { ...facts, sources });
}
