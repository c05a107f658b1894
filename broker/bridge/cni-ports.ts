// Remembers which CNI leases are behind each veth. A match outlasts the namespace's name, which can go while its VM runs.

import type { Ip } from "#core/address/address.ts";
import type { ContainerLease, Lease } from "#core/ledger/lease.ts";
import { isCocoonVm } from "#core/ledger/vm.ts";

/** What is behind a veth. It has no leases once they have ended. */
export interface CniPort {
  /** The leases of all interfaces in the namespace. Linux sends from any of its addresses on any of them. */
  readonly leases: readonly ContainerLease[];
  readonly isVm: boolean;
}

const namespaceOf = ({ attachment }: Lease): string =>
  `${attachment?.netns} ${attachment?.identity?.ino}`;

export class CniPorts {
  readonly #changed: Set<number>;
  readonly #ports = new Map<number, CniPort>();
  readonly #portsOf = new Map<Ip, Set<number>>();
  readonly #watchers: ((port: number) => void)[] = [];

  /** `changed` gets each port whose leases change. */
  constructor(changed: Set<number>) {
    this.#changed = changed;
  }

  get(port: number): CniPort | undefined {
    return this.#ports.get(port);
  }

  set(port: number, leases: readonly ContainerLease[], isVm = leases.some(isCocoonVm)): void {
    this.delete(port);
    this.#ports.set(port, { leases, isVm });
    for (const { ip } of leases)
      this.#portsOf.set(ip, (this.#portsOf.get(ip) ?? new Set<number>()).add(port));
    this.#changed.add(port);
    for (const watcher of this.#watchers) watcher(port);
  }

  portsOf(ip: Ip): Iterable<number> {
    return this.#portsOf.get(ip) ?? [];
  }

  /** Calls back when a port's leases have changed, before its guards do. */
  watch(watcher: (port: number) => void): void {
    this.#watchers.push(watcher);
  }

  delete(port: number): void {
    for (const { ip } of this.#ports.get(port)?.leases ?? []) {
      const ports = this.#portsOf.get(ip);
      if (ports?.delete(port) === true && ports.size === 0) this.#portsOf.delete(ip);
    }
    this.#ports.delete(port);
  }

  /** Takes the address's new record. The address leaves its ports if its lease has ended or has another namespace. */
  setLease(ip: Ip, lease: Lease | undefined): void {
    const lasts = (held: ContainerLease): boolean =>
      held.ip !== ip ||
      (held.sequence === lease?.sequence && namespaceOf(held) === namespaceOf(lease));
    for (const port of Array.from(this.#portsOf.get(ip) ?? [])) {
      const { leases = [], isVm } = this.#ports.get(port) ?? {};
      if (!leases.every(lasts)) this.set(port, leases.filter(lasts), isVm);
    }
  }
}
