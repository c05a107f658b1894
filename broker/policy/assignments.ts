// Keeps each address, MAC and port in the sets of its policy. It runs before the guards let a new address or MAC pass.

import { type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { type Change, ipOfKey } from "#core/ledger/record.ts";
import { isFloating } from "#core/ledger/static-lease.ts";
import { VmRecords } from "#core/ledger/vm-records.ts";
import {
  type PolicyFacts,
  isPodLease,
  leasesOfMac,
  policyOfLease,
  policyOfMac,
} from "#core/policy/assign.ts";
import { CLOSED, OPEN, restricts } from "#core/policy/policy.ts";
import type { Millis } from "#core/time.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import {
  type Standing,
  addressElements,
  macElements,
  partnerElements,
  portElement,
} from "./elements.ts";
import { Relatives } from "./relatives.ts";
import { policySets } from "#broker/node/policy-sets.ts";
import type { PolicyTables } from "./tables.ts";
import { UnnamedVms } from "./unnamed-vms.ts";

export interface AssignmentsOptions {
  readonly bridge: Bridge;
  readonly tables: Pick<PolicyTables, "put" | "flush" | "has">;
  readonly defaultPolicy: () => string;
  /** Whether the settings define the policy. */
  readonly isDefined: (policy: string) => boolean;
  readonly ipv6Prefix: () => Prefix | undefined;
  readonly isPartner: (port: number) => boolean;
  readonly hasCocoon: () => boolean;
  /** {@link Assignments.unkept} or {@link Assignments.newlyRestricted} has got an address. */
  readonly outdated: () => void;
}

export class Assignments {
  /** The addresses whose leases hold another policy than their VM has. The caller empties the set. */
  readonly unkept = new Set<Ip>();
  /** The addresses that are closed until Cocoon names their VM, and since when. */
  readonly unnamed = new Map<Ip, Millis>();
  /** The addresses that were leased before their VM became restricted. The caller empties the set. */
  readonly newlyRestricted = new Set<Ip>();
  /** Whether each leased address is restricted. */
  readonly addresses = new Map<Ip, boolean>();
  readonly #options: AssignmentsOptions;
  readonly #relatives: Relatives;
  readonly #unnamedVms: UnnamedVms;
  readonly #records = new VmRecords();
  readonly #facts: PolicyFacts;
  /** The own policy of each MAC that has a lease or a port. */
  readonly #macs = new Map<Mac, string | undefined>();
  /** What has ended leaves the sets only after the guards have stopped it. */
  readonly #ended = new Set<Ip | Mac>();

  constructor(options: AssignmentsOptions) {
    const { bridge, hasCocoon } = options;
    this.#options = options;
    this.#relatives = new Relatives(bridge);
    this.#unnamedVms = new UnnamedVms({
      bridge,
      hasCocoon,
      records: () => Iterator.from(this.#records.all()),
      cleared: (mac) => this.followMac(mac),
    });
    this.#facts = {
      ledger: bridge.options.ledger,
      records: this.#records,
      relativesOf: (mac) => this.#relatives.of(mac),
      cniLeasesOf: (mac) => this.#relatives.cniLeasesOn(this.#relatives.portOf(mac)),
      policyOfPort: (mac) => this.#relatives.policyOfPort(mac),
    };
  }

  /** The holder's own policy. Undefined for the node's default, for a floating address, and normally for a pod. */
  ownPolicy(lease: Lease): string | undefined {
    if (lease.state !== "leased" || isFloating(lease)) return undefined;
    const own = policyOfLease(this.#facts, lease);
    return isPodLease(lease) && !restricts(own) ? undefined : own;
  }

  /** Reads the VM records. Call it only while no commit is under way, or a change that may fail would count. */
  loadRecords(): void {
    for (const vm of Array.from(this.#records.all())) this.#records.remove(vm);
    for (const vm of this.#options.bridge.options.ledger.vms.all()) this.#records.add(vm);
  }

  /** Judges every address, MAC and port again, as after a change of the settings. */
  reload(): void {
    const { table, links, options } = this.#options.bridge;
    const leases = [...options.ledger.leases()];
    const placed = Array.from(links.all()).flatMap(({ index }) => [...table.macsOn(index)]);
    const macs = leases.flatMap(({ mac }) => mac ?? []);
    for (const mac of new Set([...this.#macs.keys(), ...placed, ...macs])) this.#putMac(mac);
    for (const ip of new Set([...this.addresses.keys(), ...leases.map((lease) => lease.ip)]))
      this.#putAddress(ip);
    for (const { index } of links.all()) this.#putPort(index);
    this.#options.tables.flush();
  }

  /** Takes the changes of a commit, and those that would undo it. */
  followCommit(changes: readonly Change[], inverses: readonly (readonly Change[])[]): void {
    const { cniPorts, options } = this.#options.bridge;
    const { ledger } = options;
    const [ips, macs] = [new Set<Ip | undefined>(), new Set<Mac | undefined>()];
    for (const change of [...changes, ...inverses.flat()]) {
      if (change.op === "delete") ips.add(ipOfKey(change.key));
      else if (change.record.kind === "lease") {
        ips.add(change.record.lease.ip);
        macs.add(change.record.lease.mac);
      } else if (change.record.kind === "vm") {
        const { name } = change.record.vm;
        this.#takeRecord(name);
        for (const mac of change.record.vm.macs) macs.add(mac);
        for (const { ip, mac } of ledger.names.ofName(name)) {
          ips.add(ip);
          macs.add(mac);
        }
        for (const ip of this.unnamed.keys()) ips.add(ip);
      }
    }
    for (const mac of macs) if (mac !== undefined) this.#putVm(mac);
    for (const ip of ips) {
      if (ip === undefined) continue;
      this.#putAddress(ip);
      for (const port of cniPorts.portsOf(ip)) this.#putPort(port);
    }
    this.#options.tables.flush();
  }

  /** The MAC's port or leases may have changed. */
  followMac(mac: Mac): void {
    this.#putVm(mac);
    this.#options.tables.flush();
  }

  /** The link has changed or is gone. */
  followPort(port: number): void {
    this.#putPort(port);
    this.#options.tables.flush();
  }

  #takeRecord(name: string): void {
    const before = this.#records.get(name);
    const vm = this.#options.bridge.options.ledger.vms.get(name);
    if (before !== undefined) this.#records.remove(before);
    if (vm !== undefined) this.#records.add(vm);
  }

  /** The VM's other MACs follow a change of this one's policy. */
  #putVm(mac: Mac): void {
    const before = this.#macs.get(mac);
    if (this.#putMac(mac) === before && this.#macs.has(mac)) return;
    const { table, links } = this.#options.bridge;
    // A first MAC that has released its lease is on no port, but its record still decides there.
    const ports = this.#macs.has(mac) || !this.#records.ofMac(mac) ? [] : Array.from(links.all());
    const stranded = ports.flatMap(({ index }) =>
      table.occupant(index)?.first === mac ? [...table.macsOn(index)] : [],
    );
    for (const other of [...this.#relatives.of(mac, Infinity), ...stranded]) this.#putMac(other);
  }

  /** Returns the MAC's own policy. */
  #putMac(mac: Mac): string | undefined {
    const { bridge, tables, isPartner } = this.#options;
    const { table, links, options } = bridge;
    const leases = leasesOfMac(options.ledger, mac).filter((lease) => !isFloating(lease));
    const own = policyOfMac(this.#facts, mac);
    if (leases.length === 0 && table.placement(mac) === undefined) {
      if (this.#macs.delete(mac)) this.#end(mac);
      return own;
    }
    this.#ended.delete(mac);
    this.#macs.set(mac, own);
    this.#relatives.note(mac, own);
    for (const { ip } of leases) this.#putAddress(ip);
    const isUnnamed = leases.some(({ ip }) => this.unnamed.has(ip));
    const standing = this.#standingOf(own, leases.some(isPodLease), isUnnamed);
    const link = links.get(this.#relatives.portOf(mac) ?? 0);
    tables.put(mac, [
      ...macElements(mac, standing),
      ...(link && standing.isRestricted ? [portElement(link.name)] : []),
      ...(link && isPartner(link.index)
        ? partnerElements(
            link.name,
            leases.flatMap(({ ip }) => this.#withTwin(ip)),
          )
        : []),
    ]);
    return own;
  }

  #putAddress(ip: Ip): void {
    const { bridge, tables, outdated } = this.#options;
    const lease = bridge.options.ledger.lease(ip);
    if (lease?.state !== "leased") {
      this.unnamed.delete(ip);
      if (this.addresses.delete(ip)) this.#end(ip);
      return;
    }
    this.#ended.delete(ip);
    const own = this.ownPolicy(lease);
    const isUnnamed = own === undefined && this.#unnamedVms.awaitsName(lease);
    if (isUnnamed) this.unnamed.set(ip, this.unnamed.get(ip) ?? bridge.options.now());
    else this.unnamed.delete(ip);
    const standing = this.#standingOf(own, isPodLease(lease), isUnnamed);
    tables.put(
      ip,
      this.#withTwin(ip).flatMap((one) => addressElements(one, standing)),
    );
    if (standing.isRestricted && this.addresses.get(ip) === false) this.newlyRestricted.add(ip);
    this.addresses.set(ip, standing.isRestricted);
    if (own !== lease.policy) this.unkept.add(ip);
    if (this.unkept.has(ip) || this.newlyRestricted.has(ip)) outdated();
  }

  #withTwin(ip: Ip): readonly Ip[] {
    const prefix = ipFamily(ip) === 4 ? this.#options.ipv6Prefix() : undefined;
    return prefix === undefined ? [ip] : [ip, twinOf(prefix, ip)];
  }

  #putPort(port: number): void {
    const { bridge, tables } = this.#options;
    const { links, table } = bridge;
    const link = links.get(port);
    if (link === undefined) {
      this.#relatives.forget(port);
      this.#unnamedVms.forget(port);
      return tables.put(port, []);
    }
    if (link.bridge !== undefined && !links.isOnBridge(link))
      return tables.put(port, [{ set: policySets.elsewhere, key: link.name }]);
    const leases = this.#relatives.cniLeasesOn(port);
    const isRestricted = leases.some(
      (lease) =>
        this.#standingOf(this.ownPolicy(lease), false, this.unnamed.has(lease.ip)).isRestricted,
    );
    tables.put(port, isRestricted ? [portElement(link.name)] : []);
    if (leases.length > 0) for (const mac of table.macsOn(port)) this.#putMac(mac);
  }

  #standingOf(own: string | undefined, isPod: boolean, isUnnamed: boolean): Standing {
    const { tables, isDefined, defaultPolicy } = this.#options;
    if (restricts(own))
      return { own: isDefined(own) && tables.has(own) ? own : CLOSED, isRestricted: true };
    if (own === OPEN || isPod) return { own: OPEN, isRestricted: false };
    if (isUnnamed) return { own: CLOSED, isRestricted: true };
    return { own: undefined, isRestricted: defaultPolicy() !== OPEN };
  }

  #end(owner: Ip | Mac): void {
    const { tables } = this.#options;
    if (this.#ended.size === 0)
      setImmediate(() => {
        for (const ended of this.#ended) tables.put(ended, []);
        this.#ended.clear();
        tables.flush();
      });
    this.#ended.add(owner);
  }
}
