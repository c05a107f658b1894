// Finds the reservations of stopped VMs. They have no lease, so the store has them only in the nodes' set-up copies.

import { type Ip, parseMac } from "#core/address/address.ts";
import { BlockIndex } from "#core/cluster/block-index.ts";
import { type Member, isSame } from "#core/cluster/move.ts";
import { carriedWith } from "#core/decide/carried-vm.ts";
import { reservationsOfVm } from "#core/decide/vm-record.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { type Reservation, describeHolder } from "#core/ledger/reservations.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readBlocks } from "#cluster/registration.ts";
import { inheritedRecords } from "#cluster/takeover/inherited-leases.ts";
import { readSetup } from "#cluster/takeover/stored-setup.ts";
import { type Orphan, readOrphan, readOrphans } from "./orphans.ts";

export interface StoredReservation extends Pick<Reservation, "ip" | "outsidePool"> {
  readonly node: string;
}

/** `word`: a VM's name or MAC. This reads the copy of every node. */
export async function findReserved(
  central: CentralStore,
  word: string,
): Promise<readonly StoredReservation[]> {
  const found: StoredReservation[] = [...(await readOrphans(central))]
    .filter(([, orphan]) => namesOfOrphan(orphan).includes(word))
    .map(([ip, { from }]) => ({ ip, node: from.node }));
  const blocks = await readBlocks(central.store, central.keys);
  const index = new BlockIndex(blocks);
  for (const owner of new Map(blocks.map((one) => [`${one.node}@${one.epoch}`, one])).values())
    for (const reservation of reservationsOf(await readRecords(central, owner), word))
      // A copy may still list an address that has just moved away.
      if (index.around(reservation.ip).some((block) => isSame(block, owner)))
        found.push({ ...reservation, node: owner.node });
  return found;
}

/** Such as `VM db-1`. `owner` has the address's block. A dead node's address has no owner. */
export async function reservedHolder(
  central: CentralStore,
  ip: Ip,
  owner: Member | undefined,
): Promise<string | undefined> {
  const [entry] = await central.store.get([central.keys.orphans(ip)]);
  const vm =
    readOrphan(entry?.value)?.vm ??
    (owner && carriedWith(await readRecords(central, owner), ip, undefined));
  if (vm?.reservation === undefined) return undefined;
  const holder = describeHolder(vm.reservation);
  return vm.reservation.kind === "mac" && vm.record ? `VM ${vm.record.name}, ${holder}` : holder;
}

async function readRecords(central: CentralStore, { node, epoch }: Member): Promise<Ledger> {
  const setup = await readSetup(central, node);
  const ledger = new Ledger();
  if (setup?.epoch === epoch) ledger.fill(inheritedRecords({ known: [], setup }, 0, 0));
  return ledger;
}

/** A reservation by name belongs to the VM's first MAC. */
function reservationsOf(ledger: Ledger, word: string): readonly Reservation[] {
  const mac = parseMac(word);
  if (mac !== word) return reservationsOfVm(ledger, word);
  const vm = ledger.vms.ofMac(mac);
  const reservation =
    ledger.reservations.of({ kind: "mac", name: mac }) ??
    (vm?.macs[0] === mac ? ledger.reservations.of({ kind: "vm", name: vm.name }) : undefined);
  return reservation === undefined ? [] : [reservation];
}

const namesOfOrphan = ({ name, vm, isFirst }: Orphan): readonly (string | undefined)[] => [
  name,
  vm?.reservation?.name,
  isFirst ? vm?.record?.macs[0] : undefined,
];
