// Follows the pool addresses that the namespaces behind the bridge's veths have. The kernel shows them, so a silent holder counts.

import type { Ip, Mac } from "#core/address/address.ts";
import { lacksHolder } from "#core/decide/adopt-found.ts";
import type { BridgeHolder } from "#core/ledger/holders.ts";
import { isOfSubnets } from "#core/ledger/static-hosts.ts";
import { isOfPool } from "#core/space/pool.ts";
import type { Bridge } from "#broker/bridge/bridge.ts";
import { type BridgePort, assignedMac } from "#broker/bridge/links.ts";
import type { PeerAddresses } from "#broker/node/port-kernel.ts";

export interface NamespaceHoldersOptions {
  readonly bridge: Bridge;
  readonly addresses: Pick<PeerAddresses, "of" | "changes" | "isNotified">;
  readonly isChecked: (port: number) => boolean;
}

/** A namespace may have several ports. Linux answers ARP for each of its addresses on all of them. */
interface NamespaceHolder extends BridgeHolder {
  readonly id: number;
  readonly links: Map<number, BridgePort>;
  readonly ips: Set<Ip>;
}

export interface PodAddress {
  readonly ip: Ip;
  readonly mac: Mac | undefined;
}

export class NamespaceHolders {
  readonly #options: NamespaceHoldersOptions;
  readonly #byId = new Map<number, NamespaceHolder>();
  readonly #byPort = new Map<number, NamespaceHolder>();
  /** Namespaces without a pool address. The next address that appears is most likely in one of them. */
  readonly #empty = new Set<NamespaceHolder>();
  readonly #due = new Set<NamespaceHolder>();
  /** Addresses that had no known holder in the ledger when a namespace showed them. */
  readonly #unrecorded = new Map<Ip, NamespaceHolder>();
  /** The pool's ranges at the last reading. */
  #ranges: unknown;

  constructor(options: NamespaceHoldersOptions) {
    this.#options = options;
  }

  /** Takes a link that may have joined or left the bridge. */
  setLink(index: number): void {
    const { links } = this.#options.bridge;
    const link = links.get(index);
    const id = links.isOnBridge(link) ? (link?.peer?.namespace ?? -1) : -1;
    const before = this.#byPort.get(index);
    if (before !== undefined && before.id !== id) {
      this.#byPort.delete(index);
      before.links.delete(index);
      this.#due.add(before);
    }
    if (link === undefined || id < 0) return;
    const holder = this.#byId.get(id) ?? this.#create(id);
    if (!holder.links.has(index)) this.#due.add(holder);
    holder.links.set(index, link);
    this.#byPort.set(index, holder);
  }

  /** Applies the kernel's notifications. With none, this costs two system calls. */
  catchUp(): void {
    const { addresses, bridge } = this.#options;
    const { ledger, pool } = bridge.options;
    const changes = addresses.changes();
    bridge.links.catchUp();
    if (changes === "lost") return this.readAll();
    if (pool.sets !== this.#ranges) {
      this.#ranges = pool.sets;
      // These holders are not recorded as pods, because an address that moves here gets its lease a moment later.
      for (const holder of this.#byId.values()) if (!this.#due.has(holder)) this.#update(holder);
    }
    // A notification does not say which namespace it is about.
    const added = changes.added.filter((ip) => isOfSubnets(pool, ip));
    for (const ip of changes.removed)
      if (ledger.holders.has(ip))
        for (const holder of this.#byId.values()) if (holder.ips.has(ip)) this.#due.add(holder);
    for (const holder of added.length > 0 || !addresses.isNotified ? this.#empty : [])
      if (holder.macs.every((mac) => bridge.leases.of(mac).length === 0)) this.#due.add(holder);
    if (this.#due.size + added.length === 0) return;
    const found = [...this.#due].flatMap((holder) => this.#read(holder));
    const count = (ips: readonly Ip[], ip: Ip): number => ips.filter((one) => one === ip).length;
    if (added.some((ip) => count(found, ip) < count(added, ip))) this.readAll();
  }

  readAll(): void {
    for (const holder of this.#byId.values()) this.#read(holder);
  }

  /** Whether the namespace behind the port has an address of the pool. */
  explains(port: number): boolean {
    const { pool } = this.#options.bridge.options;
    return (
      this.#byPort
        .get(port)
        ?.ips.values()
        .some((ip) => isOfPool(pool, ip)) === true
    );
  }

  /** The addresses that pods have from another allocator. The CNI bridge plugin made their ports. */
  foreignPods(): readonly PodAddress[] {
    const pods: PodAddress[] = [];
    for (const [ip, holder] of this.#unrecorded) {
      const isPod = !holder.isChecked && holder.links.values().some((link) => assignedMac(link));
      const mac = holder.macs.length === 1 ? holder.macs[0] : undefined;
      if (isPod && holder.ips.has(ip) && this.#lacksRecord(ip)) pods.push({ ip, mac });
      else this.#unrecorded.delete(ip);
    }
    return pods;
  }

  /** A reserved address waits for its own VM, which may be the one that shows it. */
  #lacksRecord(ip: Ip): boolean {
    const { ledger, pool } = this.#options.bridge.options;
    return (
      isOfPool(pool, ip) &&
      ledger.reservations.at(ip) === undefined &&
      lacksHolder(ledger.lease(ip))
    );
  }

  #create(id: number): NamespaceHolder {
    const { isChecked } = this.#options;
    const links = new Map<number, BridgePort>();
    const holder: NamespaceHolder = {
      id,
      links,
      ips: new Set(),
      get ports() {
        return Array.from(links.values(), ({ name }) => name);
      },
      get macs() {
        return [...links.values()].flatMap(({ peer }) => peer?.mac ?? []);
      },
      get isChecked() {
        return links.keys().every(isChecked);
      },
    };
    this.#byId.set(id, holder);
    return holder;
  }

  /** Returns the addresses that the namespace has gained. */
  #read(holder: NamespaceHolder): Ip[] {
    const gained = this.#update(holder);
    for (const ip of holder.ips) if (this.#lacksRecord(ip)) this.#unrecorded.set(ip, holder);
    return gained;
  }

  #update(holder: NamespaceHolder): Ip[] {
    const { addresses, bridge } = this.#options;
    const { ledger, pool, limit } = bridge.options;
    const all = holder.links.size === 0 ? [] : [...addresses.of(holder.id)];
    const ours = all.filter((ip) => isOfSubnets(pool, ip));
    const ips = new Set(holder.isChecked && limit > 0 ? ours.slice(0, limit) : ours);
    const gained = [...ips.difference(holder.ips)];
    for (const ip of holder.ips.difference(ips)) {
      holder.ips.delete(ip);
      ledger.holders.remove(ip, holder);
    }
    for (const ip of gained) {
      holder.ips.add(ip);
      ledger.holders.add(ip, holder);
    }
    this.#due.delete(holder);
    if (holder.links.size === 0) this.#byId.delete(holder.id);
    if (holder.links.size > 0 && ips.size === 0) this.#empty.add(holder);
    else this.#empty.delete(holder);
    return gained;
  }
}
