// The live model of the bridge: its links, the MACs on each port, and the container or VM behind each port.
// It reads the ledger and the kernel, and changes neither.

import type { Ip, Mac } from "#core/address/address.ts";
import { CommittedLeases } from "#core/bridge/committed-leases.ts";
import { PortCharges } from "#core/bridge/port-charges.ts";
import { PortTable, type PortVerdict } from "#core/bridge/port-table.ts";
import { VmGroups } from "#core/bridge/vm-groups.ts";
import { isFloating } from "#core/ledger/static-lease.ts";
import { isKnownMac } from "#core/decide/guest-address.ts";
import { floatsOn } from "#core/decide/static-address.ts";
import {
  type ContainerLease,
  type ContainerOwner,
  type Lease,
  isOfContainer,
  isOfGuest,
} from "#core/ledger/lease.ts";
import { type VmInterface, type VmState, vmOfAttachment, vmOfTap } from "#core/ledger/vm.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import type { CocoonList } from "#broker/cocoon/list.ts";
import type { PortLinks } from "#broker/node/port-kernel.ts";
import { AdditionalMacs, type MacFile } from "./additional-macs.ts";
import { AttachedPorts } from "./attached-ports.ts";
import { type ClaimOptions, claimPort } from "./claims.ts";
import { CniPorts } from "./cni-ports.ts";
import { BridgeLinks, type BridgePort, type PortPeer } from "./links.ts";
import { type Namespaces, Veths } from "./veths.ts";

export interface BridgeOptions extends ClaimOptions {
  readonly name: string;
  /** Differs in every boot and every network namespace. */
  readonly boot: number;
  readonly links: PortLinks;
  readonly namespaces: Namespaces;
  readonly macFile: MacFile;
  readonly cocoon: Pick<CocoonList, "find" | "stateOf">;
}

/** What a port says about a MAC on it. */
export interface Identity {
  /** The interface got its addresses by CNI. */
  readonly container?: ContainerOwner | undefined;
  readonly vm?: VmInterface | undefined;
}

export class Bridge {
  readonly options: BridgeOptions;
  readonly table = new PortTable();
  readonly leases = new CommittedLeases();
  readonly groups = new VmGroups();
  readonly cniPorts = new CniPorts(this.table.changed.ports);
  readonly links: BridgeLinks;
  readonly attached: AttachedPorts;
  readonly charges: PortCharges;
  readonly veths: Veths;
  readonly additional: AdditionalMacs;
  /** The last VM that bound each address, because Cocoon may list a VM only after its port has gone. */
  readonly #boundBy = new Map<Ip, { readonly mac: Mac; readonly vm: VmInterface }>();

  constructor(options: BridgeOptions) {
    this.options = options;
    this.links = new BridgeLinks({ ...options, bridge: options.name, table: this.table });
    this.attached = new AttachedPorts(this.table, options.boot);
    this.links.watch((index) => this.attached.setLink(index));
    this.charges = new PortCharges(options);
    this.veths = new Veths(options.namespaces);
    this.additional = new AdditionalMacs(options.macFile);
  }

  /** Takes the committed record of an address. */
  setLease(ip: Ip, lease: Lease | undefined): void {
    this.leases.set(ip, lease, this.table.changed.macs);
    this.veths.set(ip, lease);
    this.cniPorts.setLease(ip, lease);
  }

  /** Whether the port's VM or container holds an address. */
  hasAddress(port: number): boolean {
    if ((this.cniPorts.get(port)?.leases.length ?? 0) > 0) return true;
    const macs = this.table.isOccupied(port) ? [...this.table.macsOn(port)] : [];
    return macs.some((mac) => this.leases.of(mac).length > 0);
  }

  isPresent(mac: Mac): boolean {
    return this.table.presentOn(mac) !== undefined;
  }

  /** The name of the port on which the MAC is now. It asks the kernel, whose notifications can be a second late. */
  runsOn(mac: Mac): string | undefined {
    const port = this.table.presentOn(mac);
    if (port !== undefined) this.links.refresh(port);
    return this.links.get(this.table.presentOn(mac) ?? 0)?.name;
  }

  /** Whether the MAC may use the port. */
  claim(port: number, mac: Mac): PortVerdict {
    return claimPort(this, port, mac);
  }

  /** Puts the MAC on the port after an accepted claim. Returns false if it was there already. */
  place(port: number, mac: Mac): boolean {
    if (this.table.macsOn(port).has(mac)) return false;
    this.table.place(port, mac);
    for (const { ip, owner } of this.leases.of(mac))
      if (owner?.kind === "guest") this.charges.charge(port, ip, mac);
    return true;
  }

  /** Takes the MAC from its port if it neither holds an address nor asks for one. */
  forgetIfIdle(mac: Mac): void {
    const isAsking = this.charges.isAsking(mac) || this.options.ledger.offers.of(mac) !== undefined;
    if (isAsking || this.leases.of(mac).length > 0 || floatsOn(this.options.ledger, mac)) return;
    this.table.forget(mac);
  }

  /**
   * Updates the group of the MAC's VM, and marks the other members as changed. Only a port's own MAC stands for its VM.
   * `link` is the port that passes the MAC's addresses.
   */
  regroup(mac: Mac, link: BridgePort | undefined): void {
    const { table } = this;
    const leases = this.leases.of(mac).filter(isOfGuest);
    const keys: string[] = [];
    const own =
      link && (table.tiedMac(link.index) ?? link.peer?.mac ?? table.occupant(link.index)?.first);
    if (link !== undefined && mac === own) {
      const name = this.options.ledger.vms.ofMac(mac)?.name ?? leases[0]?.guest?.vmID;
      const tap = vmOfTap(link.name);
      if (name !== undefined) keys.push(`name ${name}`);
      if (tap !== undefined) keys.push(`tap ${link.name.slice(0, 2)}${tap.id}`);
      if ((link.peer?.namespace ?? -1) >= 0) keys.push(`namespace ${link.peer?.namespace}`);
    }
    for (const other of this.groups.set(mac, { keys, ips: leases.map(({ ip }) => ip) })) {
      // A loop over the set that has passed the MAC meets it again.
      table.changed.macs.delete(other);
      table.changed.macs.add(other);
    }
  }

  /** Undefined for a pod, and where the host cannot tell. */
  stateOf(lease: Lease): VmState | undefined {
    if (lease.state !== "leased" || isFloating(lease)) return undefined;
    // A veth keeps its carrier while Cocoon's VM behind it is stopped.
    const listed = lease.cocoon && this.options.cocoon.stateOf(lease.cocoon);
    const link = lease.mac && this.links.get(this.table.presentOn(lease.mac) ?? 0);
    if (link !== undefined && link.peer === undefined) return "running";
    if (listed !== undefined || !isOfGuest(lease)) return listed;
    if (link !== undefined) return "running";
    const placement = this.table.placement(lease.mac);
    const isGone = placement ? placement.departedAt !== undefined : lease.absence?.state === "gone";
    return isGone ? "gone" : "off";
  }

  /** The MAC got an ACK for the address. */
  noteBound(mac: Mac, ip: Ip, vm: VmInterface | undefined): void {
    const { macCheck, limit } = this.options;
    if (vm === undefined) this.#boundBy.delete(ip);
    else this.#boundBy.set(ip, { mac, vm });
    if (macCheck && limit > 0) this.additional.note(mac, this.table.placement(mac)?.first ?? mac);
  }

  saveMacs(): Promise<void> {
    const { ledger, pool } = this.options;
    return this.additional.save((mac) => isKnownMac(ledger, pool, mac));
  }

  /** Only a veth needs a promise. Behind a veth, only the peer's MAC is the VM's own. */
  identify(mac: Mac, port: number | undefined): Identity | Promise<Identity> {
    const link = this.links.get(port ?? 0);
    const isBehindVeth = link?.peer !== undefined && link.peer.namespace >= 0;
    return isBehindVeth && (link.peer.mac ?? mac) !== mac ? {} : this.behind(port ?? 0);
  }

  /** Whose port it is, as CNI and Cocoon say. An attached port is its record's VM's, whatever its name. */
  behind(port: number): Identity | Promise<Identity> {
    const link = this.links.get(port);
    if (this.table.tiedMac(port) !== undefined) return {};
    if (link?.peer !== undefined && link.peer.namespace >= 0) return this.#behind(link.peer);
    return { vm: link && vmOfTap(link.name) };
  }

  /** The Cocoon interface that holds the lease. */
  async vmOf(lease: Lease): Promise<VmInterface | undefined> {
    if (isOfContainer(lease)) return vmOfAttachment(lease.owner, lease.attachment);
    if (!isOfGuest(lease)) return undefined;
    const { vm } = await this.identify(lease.mac, this.table.presentOn(lease.mac));
    const bound = this.#boundBy.get(lease.ip);
    return vm ?? (bound?.mac === lease.mac ? bound.vm : undefined);
  }

  /** A lease of the container behind the port. It works before the links are read. */
  async containerAt(port: number): Promise<ContainerLease | undefined> {
    const namespace = this.options.links.read(port)?.peerNamespace;
    return namespace === undefined ? undefined : (await this.veths.leasesIn(namespace)).at(-1);
  }

  async #behind(peer: PortPeer): Promise<Identity> {
    const lease = (await this.veths.leasesIn(peer.namespace)).findLast(
      ({ ip, owner }) =>
        owner.ifname === peer.ifname && isServed(this.options.ledger, this.options.pool, ip),
    );
    if (lease === undefined) return { vm: await this.veths.vmAt(peer) };
    return { container: lease.owner, vm: vmOfAttachment(lease.owner, lease.attachment) };
  }
}
