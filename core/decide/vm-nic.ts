// Decides which interface of a VM a port is, and whether the VM may have that port and MAC.

import type { Ip, Mac } from "#core/address/address.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { lesseeInWords } from "#core/ledger/static-lease.ts";
import type { PortId, VmPort, VmRecord } from "#core/ledger/vm-records.ts";
import { vmNameOf } from "#core/ledger/vm.ts";
import {
  attachedOtherwise,
  incomingWithoutMac,
  macOfOtherHolder,
  macOnPort,
  portInUse,
  portOfOtherVm,
} from "./vm-port-refusals.ts";

export interface NicRequest {
  readonly name: string;
  readonly port: PortId;
  /** Default: the MAC of an interface that has no port now, else {@link PortSite.newMac}. */
  readonly mac?: Mac | undefined;
  readonly ip?: Ip | undefined;
  /** The VM is about to migrate here, and its address is still on its old node. */
  readonly incoming?: boolean | undefined;
  /** Default: the one that the VM has. Empty: the node's default. */
  readonly policy?: string | undefined;
}

/** What the host knows about its ports. */
export interface PortSite {
  exists(port: PortId): boolean;
  /** The link that alone may send with the MAC now. */
  holderOf(mac: Mac): { readonly index: number; readonly name: string } | undefined;
  /** The first MAC of the VM that runs on the port. */
  runningOn(index: number): Mac | undefined;
  newMac(): Mac;
}

export interface Nic {
  readonly mac: Mac;
  /** The VM's MACs with this one. Its place is the interface's number. */
  readonly macs: readonly Mac[];
  /** The interface's MAC before, if the request gives it a new one. */
  readonly formerMac?: Mac | undefined;
  /** The port is attached already. */
  readonly isRepeat: boolean;
}

export function chooseNic(ledger: Ledger, request: NicRequest, site: PortSite): Nic | BrokerError {
  const { name, port } = request;
  const vm = ledger.vms.get(name);
  const attached = ledger.vms.atPort(port);
  if (attached !== undefined) {
    if (attached.vm.name !== name) return portOfOtherVm(port.name, attached.vm.name);
    const { mac } = attached.port;
    if ((request.mac ?? mac) !== mac) return attachedOtherwise(name, port.name, mac);
    return { mac, macs: attached.vm.macs, isRepeat: true };
  }
  const running = site.runningOn(port.index);
  const vacant = vacantMacs(ledger, vm, port, site);
  const known = vacant.find((one) => one === running) ?? vacant[0];
  if (request.incoming === true && (request.mac ?? known) === undefined)
    return incomingWithoutMac();
  const mac = request.mac ?? known ?? site.newMac();
  if (running !== undefined && running !== mac && isOwnedBy(ledger, running))
    return portInUse(port.name, running);
  const refusal = refusalOfMac(ledger, request, mac, site);
  if (refusal !== undefined) return refusal;
  const macs = vm?.macs ?? [];
  if (macs.includes(mac)) return { mac, macs, isRepeat: false };
  // The operator's MACs stay. One that came with an earlier port gives way.
  const formerMac = vacant.find((one) => isFromAttach(vm, one));
  return {
    mac,
    macs: formerMac === undefined ? [...macs, mac] : macs.with(macs.indexOf(formerMac), mac),
    formerMac,
    isRepeat: false,
  };
}

const portOf = (vm: VmRecord | undefined, mac: Mac): VmPort | undefined =>
  vm?.ports?.find((port) => port.mac === mac);

/** A record that has moved here has no ports yet. */
export const isFromAttach = (vm: VmRecord | undefined, mac: Mac): boolean =>
  vm?.transient === true || portOf(vm, mac)?.broughtMac === true;

/** The VM's interfaces that have no other port now. The one that last had a port of this name comes first. */
function vacantMacs(
  ledger: Ledger,
  vm: VmRecord | undefined,
  { index, name }: PortId,
  site: PortSite,
): readonly Mac[] {
  const hadName = (mac: Mac): number => Number(portOf(vm, mac)?.name === name);
  return (vm?.macs ?? [])
    .filter((mac) => otherPortOf(ledger, mac, index, site) === undefined)
    .toSorted((one, other) => hadName(other) - hadName(one));
}

/** The ledger comes first, because the bridge learns of an attached port only after its commit. */
function otherPortOf(ledger: Ledger, mac: Mac, index: number, site: PortSite): string | undefined {
  const attached = portOf(ledger.vms.ofMac(mac), mac);
  const port = attached !== undefined && site.exists(attached) ? attached : site.holderOf(mac);
  return port?.index === index ? undefined : port?.name;
}

/** Whether a VM that runs with this MAC has a lease of its own. With the MAC of an attached VM, it is a fork of that VM. */
const isOwnedBy = (ledger: Ledger, mac: Mac): boolean =>
  ledger.heldByGuest(mac).length > 0 && portOf(ledger.vms.ofMac(mac), mac) === undefined;

function refusalOfMac(
  ledger: Ledger,
  { name, port }: NicRequest,
  mac: Mac,
  site: PortSite,
): BrokerError | undefined {
  const elsewhere = otherPortOf(ledger, mac, port.index, site);
  if (elsewhere !== undefined) return macOnPort(mac, elsewhere);
  const [container] = ledger.containersOfMac(mac);
  if (container !== undefined) return macOfOtherHolder(mac, lesseeInWords(container));
  const named = ledger.vms.ofMac(mac)?.name ?? ledger.heldByGuest(mac).map(vmNameOf).find(Boolean);
  return (named ?? name) === name
    ? undefined
    : macOfOtherHolder(mac, `the VM ${JSON.stringify(named)}`);
}
