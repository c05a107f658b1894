// Applies the port table and the committed leases to the kernel: set elements, port isolation and forwarding entries.
// Only ports and MACs that changed are visited.

import type { Ip, Mac } from "#core/address/address.ts";
import { asError } from "#core/errors.ts";
import type { PortVerdict } from "#core/bridge/port-table.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { guardSets } from "#broker/node/guard-sets.ts";
import type { PortFlags } from "#broker/node/port-kernel.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { type BridgePort, assignedMac } from "#broker/bridge/links.ts";
import type { Grants } from "./grants.ts";
import type { GuardTables } from "./guard-tables.ts";
import {
  cniElements,
  element,
  isConfined,
  isPod,
  macElements,
  portElements,
} from "./port-elements.ts";
import { PortIsolation } from "./port-isolation.ts";

/** Former holders that stay blocked. The oldest gives way. */
const BLOCK_LIMIT = 4_096;

export interface PortGuardsOptions {
  readonly bridge: Bridge;
  readonly tables: Pick<GuardTables, "put" | "flush" | "applied" | "isWriting">;
  readonly grants: Grants;
  readonly isolation: boolean | "strict";
  readonly plainPortsOpen: boolean;
  /** Whether rules exempt pods, which must then be known by address and port. */
  readonly exemptsPods: boolean;
  /** Called for each changed port. `mac` is set if a running VM with a lease is off the bridge there. */
  readonly detached: (port: number, mac: Mac | undefined) => void;
  readonly trouble: (error: Error) => void;
}

/** The MAC's port or lease may have changed. With `port`, the MAC has sent there, from `ip`, without a lease. */
type MacWatcher = (mac: Mac, port?: number, ip?: Ip) => void;

export class PortGuards {
  /** The kernel keeps an earlier broker's guards until this is set. */
  isActive = false;
  readonly bridge: Bridge;
  readonly isolation: PortIsolation;
  /** Taps, and other ports that have had a DHCP lease and lead to no container. A port stays here until it is deleted. */
  readonly vmPorts = new Set<number>();
  readonly #options: PortGuardsOptions;
  readonly #classifying = new Map<number, Promise<void>>();
  /** Placed MACs without a lease. */
  readonly #unbound = new Set<Mac>();
  /** Static forwarding entries, for ports that do not learn. */
  readonly #forwarded = new Map<Mac, number>();
  readonly #blocked = new Set<string>();
  /** Flags change after the set elements that replace them are in the kernel. */
  readonly #dueFlags = new Map<number, PortFlags>();

  readonly #watchers: MacWatcher[] = [];

  constructor(options: PortGuardsOptions) {
    this.#options = options;
    this.bridge = options.bridge;
    this.isolation = new PortIsolation(options.isolation, options.plainPortsOpen);
  }

  /** Takes the committed record of an address. */
  setLease(ip: Ip, lease: Lease | undefined): void {
    const { tables, exemptsPods } = this.#options;
    this.bridge.setLease(ip, lease);
    if (exemptsPods) tables.put(ip, isPod(lease) ? [element(guardSets.pods, ip)] : []);
  }

  /** Whether the MAC may use the port. The port that had the MAC may turn out to be gone. */
  claim(port: number, mac: Mac): PortVerdict {
    const wasElsewhere = (this.bridge.table.holder(mac) ?? port) !== port;
    const verdict = this.bridge.claim(port, mac);
    if (wasElsewhere) this.sync();
    return verdict;
  }

  /** Puts the MAC on the port after an accepted claim. */
  place(port: number, mac: Mac): void {
    if (this.bridge.place(port, mac)) this.#forward(mac);
  }

  /** Drops the pair on every port, until the MAC holds that address on a port again. `key` is `MAC . IP`. */
  block(key: string): void {
    this.#blocked.add(key);
    this.#options.tables.put(key, [{ set: guardSets.blocked, key }]);
    const [oldest] = this.#blocked;
    if (oldest !== undefined && this.#blocked.size > BLOCK_LIMIT) this.#unblock(oldest);
  }

  watch(watcher: MacWatcher): void {
    this.#watchers.push(watcher);
  }

  tell(mac: Mac, port?: number, ip?: Ip): void {
    for (const watcher of this.#watchers) watcher(mac, port, ip);
  }

  /** Sends everything that changed to the kernel. */
  sync(): void {
    if (!this.isActive) return;
    const { macs, ports } = this.bridge.table.changed;
    for (const mac of macs) this.#syncMac(mac);
    // Clearing allocates, even where the set is empty.
    if (macs.size > 0) macs.clear();
    this.#options.grants.sync();
    for (const port of ports) this.#syncPort(port);
    if (ports.size > 0) ports.clear();
    this.#options.tables.flush();
    if (this.#dueFlags.size > 0) this.#setFlags();
  }

  /** Call it after each write of the tables. */
  isolateByRule(byRule: boolean): void {
    this.isolation.byRule = byRule;
    for (const { index } of this.bridge.links.all()) this.bridge.table.changed.ports.add(index);
    this.sync();
  }

  #setFlags(): void {
    const { tables } = this.#options;
    const { links } = this.bridge.options;
    for (const [port, flags] of this.#dueFlags) {
      if (tables.isWriting && !flags.isolated) continue;
      this.#dueFlags.delete(port);
      this.#attempt(() => links.setFlags(port, flags));
    }
  }

  /** Resolves when the port's guards are in the kernel. */
  async secured(port: number | undefined): Promise<void> {
    this.sync();
    const classifying = port === undefined ? undefined : this.#classifying.get(port);
    if (classifying !== undefined) await classifying;
    return this.#options.tables.applied();
  }

  /** Forgets the MACs whose offers have lapsed. */
  sweep(): void {
    for (const mac of this.#unbound) this.bridge.table.changed.macs.add(mac);
    this.sync();
  }

  /** Looks up the CNI leases behind a veth. Returns whether there are any. The caller syncs. */
  async findContainers({ index, peerNamespace }: BridgePort): Promise<boolean> {
    const found =
      peerNamespace === undefined ? [] : await this.bridge.veths.leasesIn(peerNamespace);
    if (found.length > 0) this.bridge.cniPorts.set(index, found);
    return found.length > 0;
  }

  /** Whether the MAC check stops the port's VM from using another address than its own. */
  checksSource(port: number): boolean {
    if (this.vmPorts.has(port)) return true;
    const { links, cniPorts, table } = this.bridge;
    const [link, behind] = [links.get(port), cniPorts.get(port)];
    return (
      link !== undefined &&
      behind !== undefined &&
      isConfined(link, behind, table.macsOn(port).size > 0)
    );
  }

  /** The only MAC that the port may use without a lease. This replaces the bridge plugin's `macspoofchk`. */
  pinnedMac(port: number): Mac | undefined {
    const link = this.bridge.links.get(port);
    const isHairpin = link?.hairpin === true && !this.isolation.ownsHairpin(port);
    const hasContainers = this.bridge.cniPorts.get(port) !== undefined;
    return isHairpin || hasContainers ? undefined : assignedMac(link);
  }

  #syncMac(mac: Mac): void {
    const { tables } = this.#options;
    const { table } = this.bridge;
    const { ledger } = this.bridge.options;
    const leases = this.bridge.leases.of(mac);
    const placedAt = table.placement(mac)?.port;
    if (placedAt !== undefined) table.changed.ports.add(placedAt);
    this.bridge.forgetIfIdle(mac);
    if (leases.length === 0 && table.placement(mac) !== undefined) this.#unbound.add(mac);
    else this.#unbound.delete(mac);
    const port = table.servedOn(mac);
    if (port !== undefined)
      for (const { ip, owner } of leases) {
        if (owner?.kind === "guest") this.#classify(port);
        const lease = this.#blocked.size === 0 ? undefined : ledger.lease(ip);
        if (lease?.state === "leased" && lease.mac === mac) this.#unblock(`${mac} . ${ip}`);
      }
    const link = this.bridge.links.get(port ?? 0);
    this.bridge.regroup(mac, link);
    const elements = macElements(table, mac, port, leases);
    if (link !== undefined) {
      for (const ip of this.bridge.groups.siblingIps(mac))
        elements.push(element(guardSets.addresses, link.name, mac, ip));
      if (this.isolation.spares(link))
        elements.push(...leases.map(({ ip }) => element(guardSets.plain, ip)));
      if (this.#options.grants.hasRouters)
        for (const { ip } of leases.filter((lease) => !isPod(lease)))
          elements.push(element(guardSets.vms, ip), element(guardSets.clients, ip));
    }
    tables.put(mac, elements);
    this.#forward(mac);
    this.tell(mac);
  }

  #syncPort(port: number): void {
    const { tables, detached } = this.#options;
    const link = this.bridge.links.get(port);
    const isOurs = this.bridge.links.isOnBridge(link);
    if (link === undefined) {
      this.vmPorts.delete(port);
      this.bridge.cniPorts.delete(port);
      this.bridge.charges.reset(port);
    } else if ((isOurs && link.kind === "tun") || this.bridge.table.tiedMac(port) !== undefined)
      this.vmPorts.add(port);
    const isVm = this.vmPorts.has(port);
    const role = !isOurs && link?.bridge !== undefined ? "elsewhere" : isVm ? "vm" : "open";
    const elements = portElements(this.bridge.table, port, role);
    const behind = this.bridge.cniPorts.get(port);
    if (link !== undefined && isOurs && behind !== undefined)
      elements.push(...cniElements(link, behind, this.bridge.table.macsOn(port).size > 0));
    const peer = this.pinnedMac(port);
    if (link !== undefined && peer !== undefined)
      elements.push(
        element(guardSets.pinned, link.name),
        element(guardSets.peers, link.name, peer),
      );
    this.#dueFlags.delete(port);
    if (link === undefined || !isOurs) this.isolation.forget(port);
    else {
      const user = isVm ? "vm" : behind?.isVm === true ? "cni-vm" : "other";
      const plan = this.isolation.plan(link, user, this.#options.grants.roleOf(port));
      elements.push(...plan.elements);
      if (plan.flags !== undefined) this.#dueFlags.set(port, plan.flags);
    }
    // No port may send with the gateway's MAC.
    if (port === this.bridge.links.bridge?.index)
      elements.push(element(guardSets.taken, this.bridge.links.bridge.mac));
    tables.put(port, elements);
    const stranded =
      isOurs || this.bridge.attached.changing.has(port) || !this.bridge.table.isOccupied(port)
        ? []
        : [...this.bridge.table.macsOn(port)];
    detached(
      port,
      stranded.find((mac) => this.bridge.leases.of(mac).length > 0),
    );
  }

  /** A container that also asks by DHCP is neither checked nor isolated. */
  #classify(port: number): void {
    const link = this.bridge.links.get(port);
    if (link === undefined || this.vmPorts.has(port) || this.bridge.cniPorts.get(port)) return;
    if (link.peerNamespace === undefined || !this.bridge.veths.mayHaveLeases(link.peerNamespace))
      this.vmPorts.add(port);
    else if (!this.#classifying.has(port)) {
      const done = this.findContainers(link).then((isContainer) => {
        this.#classifying.delete(port);
        if (!isContainer) this.vmPorts.add(port);
        this.bridge.table.changed.ports.add(port);
        this.sync();
      });
      this.#classifying.set(port, done.catch(this.#options.trouble));
    }
  }

  /** Without an entry, the bridge copies each frame for the MAC to every port. */
  #forward(mac: Mac): void {
    const { links } = this.bridge.options;
    const link = this.bridge.links.get(this.bridge.table.presentOn(mac) ?? 0);
    const wanted =
      link?.learning === false && this.bridge.links.isOnBridge(link) ? link.index : undefined;
    const before = this.#forwarded.get(mac);
    if (wanted === before) return;
    this.#attempt(() => {
      this.#forwarded.delete(mac);
      if (before !== undefined) links.forward("delete", before, mac);
      if (wanted === undefined) return;
      links.forward("add", wanted, mac);
      this.#forwarded.set(mac, wanted);
    });
  }

  #unblock(key: string): void {
    if (this.#blocked.delete(key)) this.#options.tables.put(key, []);
  }

  /** A failure on one port must not stop the changes of the others. */
  #attempt(change: () => void): void {
    try {
      change();
    } catch (thrown) {
      this.#options.trouble(asError(thrown));
    }
  }
}
