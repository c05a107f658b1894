// Leasing for VMs on bridge ports: finds the VM behind a request, and frees an address for it when the pool is full.

import type { Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import type { AttachRequest } from "#core/decide/attach.ts";
import { type BindRequest, addressOfGuest } from "#core/decide/guest.ts";
import { reservationFor } from "#core/decide/reserve.ts";
import {
  type Adoption,
  type ArpAnswer,
  decideAdopt,
  decideLearnMac,
} from "#core/decide/vm-leases.ts";
import { asError } from "#core/errors.ts";
import {
  type CocoonVm,
  type ContainerOwner,
  type Lease,
  isOfContainer,
  isOfGuest,
} from "#core/ledger/lease.ts";
import type { Reservation } from "#core/ledger/reservations.ts";
import { type VmInterface, vmOfAttachment, vmOfTap } from "#core/ledger/vm.ts";
import type { Closed } from "#core/ports.ts";
import { EarlyReuse, type PortKnowledge } from "./early-reuse.ts";
import type { OfferAnswer, OfferRequest, createGuests } from "./guest-leases.ts";
import type { Leasing } from "./writer.ts";

/** The other end of a veth. */
export interface PortPeer {
  /** The kernel's number for its namespace. */
  readonly namespace: number;
  readonly ifname?: string | undefined;
  readonly mac?: Mac | undefined;
}

/** The bridge port on which a request arrived. */
export interface ArrivalPort {
  readonly name: string;
  readonly peer?: PortPeer | undefined;
}

export interface PeerIdentity {
  /** The interface got addresses by CNI. */
  readonly container?: ContainerOwner | undefined;
  readonly vm?: VmInterface | undefined;
}

/** What the host and Cocoon know about VMs. */
export interface VmDirectory {
  behind(peer: PortPeer): Promise<PeerIdentity>;
  /** Cocoon's record, from memory. */
  find(vm: VmInterface): CocoonVm | undefined;
  /** Resolves when Cocoon lists the VM, or after a short limit. */
  waitFor(vm: VmInterface): Promise<void>;
}

export interface VmPorts extends PortKnowledge {
  /** The port of a MAC that is present. */
  portOf(mac: Mac): ArrivalPort | undefined;
}

type Guests = ReturnType<typeof createGuests>;
type Arrived<Request> = Request & { readonly port?: ArrivalPort | undefined };

export interface VmLeasing extends Omit<Guests, "offer" | "bind"> {
  /** Returns a promise only when it has to wait for a commit, a namespace or Cocoon. */
  offer(request: Arrived<OfferRequest>): OfferAnswer | Promise<OfferAnswer>;
  bind(request: Arrived<BindRequest>): ReturnType<Guests["bind"]>;
  /** Leases the addresses that running VMs answered for, for so many seconds. */
  adopt(answers: readonly ArpAnswer[], seconds: number): Promise<Adoption>;
  vmOf(mac: Mac): CocoonVm | undefined;
  /** Whether the MAC has a lease or a reservation. */
  isKnown(mac: Mac): boolean;
  isPresent(mac: Mac): boolean;
  /** Adds Cocoon's record to the ADD of a VM. Undefined for a pod. */
  identifyAttachment(request: AttachRequest): Promise<AttachRequest> | undefined;
  canReuse(pool: Pool): boolean;
  reuseOne(pool: Pool): Promise<boolean>;
  /** The VM interface that holds the lease, by its namespace or its present port. */
  interfaceOf(lease: Lease): Promise<VmInterface | undefined>;
  usePorts(ports: VmPorts): void;
  useDirectory(directory: VmDirectory): void;
}

export interface VmLeasingOptions {
  readonly leasing: Leasing;
  readonly pool: Pool;
  readonly closed: Closed;
  readonly guests: Guests;
}

export function createVmLeasing({ leasing, pool, closed, guests }: VmLeasingOptions): VmLeasing {
  const { ledger } = leasing;
  const reuse = new EarlyReuse(leasing);
  /** A repeated DISCOVER must not end a second lease. */
  const makingRoom = new Map<Mac, Promise<boolean>>();
  let ports: VmPorts | undefined;
  let directory: VmDirectory | undefined;

  /** A VM waits for Cocoon only when its name could decide its address. */
  async function lookUp(vm: VmInterface, hasAddress: boolean): Promise<CocoonVm | undefined> {
    if (!hasAddress && vm.nic === 0 && [...ledger.reservations.all()].some(awaitsVm))
      await directory?.waitFor(vm);
    return directory?.find(vm);
  }

  function awaitsVm({ ip, holder }: Reservation): boolean {
    const lease = ledger.lease(ip);
    const isInUse =
      lease?.state === "leased" && (!isOfGuest(lease) || reuse.ports.isPresent(lease.mac));
    return holder.kind === "vm" && !isInUse;
  }

  /** Undefined when the port says nothing about the MAC. Behind a veth, only the peer's MAC is the VM's own. */
  function behind(mac: Mac, port: ArrivalPort | undefined): Promise<PeerIdentity> | undefined {
    if (port?.peer !== undefined)
      return (port.peer.mac ?? mac) === mac ? directory?.behind(port.peer) : undefined;
    const vm = port && vmOfTap(port.name);
    return vm && Promise.resolve({ vm });
  }

  const identify = ({
    mac,
    port,
  }: Arrived<OfferRequest>): Promise<CocoonVm | undefined> | undefined =>
    behind(mac, port)?.then(async ({ container, vm }) => {
      if (container !== undefined && addressOfGuest(ledger, pool, mac) === undefined)
        await leasing.submit("REQUEST", (state) => decideLearnMac(state, container, mac));
      return vm && lookUp(vm, isKnown(mac) || ledger.offers.of(mac) !== undefined);
    });

  const isKnown = (mac: Mac): boolean =>
    addressOfGuest(ledger, pool, mac) !== undefined ||
    ledger.foundWithMac(mac).length > 0 ||
    reservationFor(ledger, { owner: { kind: "guest", mac }, mac }) !== undefined;

  function offer(request: OfferRequest): OfferAnswer | Promise<OfferAnswer> {
    const { mac, cocoon, additional } = request;
    if (closed(mac) !== undefined) return guests.offer(request);
    let room =
      makingRoom.get(mac) ?? reuse.freeReserved({ owner: { kind: "guest", mac }, mac, cocoon });
    if (room === undefined) {
      const answer = guests.offer({ willRetry: true, ...request });
      if (answer.kind !== "exhausted") return answer;
      if (additional === true || reuse.candidate(pool) === undefined) return guests.offer(request);
      room = reuse.reuseOne(pool);
    }
    makingRoom.set(mac, room);
    // Another request may take the freed address first. Each round ends a lease, so the rounds are finite.
    return room
      .finally(() => makingRoom.delete(mac))
      .then((freed) => (freed ? offer(request) : guests.offer(request)));
  }

  return {
    ...guests,
    offer: (request) =>
      identify(request)?.then((cocoon) => offer({ ...request, cocoon })) ?? offer(request),
    bind: (request) =>
      identify(request)?.then(
        (cocoon) => guests.bind({ ...request, cocoon }),
        (thrown: unknown) => ({ kind: "silent", reason: asError(thrown).message }) as const,
      ) ?? guests.bind(request),
    adopt: (answers, seconds) =>
      leasing.submit("REQUEST", (state, moment) =>
        decideAdopt(state, pool, answers, seconds, moment),
      ),
    vmOf: (mac) => (ledger.containersOfMac(mac)[0] ?? ledger.heldByGuest(mac)[0])?.cocoon,
    isKnown,
    isPresent: (mac) => reuse.ports.isPresent(mac),
    identifyAttachment(request) {
      const vm = vmOfAttachment(request.owner, request.attachment);
      if (vm === undefined) return undefined;
      return lookUp(vm, request.requested.length > 0).then((cocoon) =>
        cocoon === undefined ? request : { ...request, cocoon },
      );
    },
    canReuse: (asked) => reuse.candidate(asked) !== undefined,
    reuseOne: (asked) => reuse.reuseOne(asked),
    async interfaceOf(lease) {
      if (isOfContainer(lease)) return vmOfAttachment(lease.owner, lease.attachment);
      return isOfGuest(lease) ? (await behind(lease.mac, ports?.portOf(lease.mac)))?.vm : undefined;
    },
    usePorts(given) {
      ports = given;
      reuse.ports = given;
    },
    useDirectory: (given) => void (directory = given),
  };
}
