// Leases grouped under a key, as an index of the ledger.

import type { Ip } from "#core/address/address.ts";
import type { Lease } from "./lease.ts";

const NONE: readonly never[] = [];

/** Each group in the order of arrival. Most groups have one member, which stands for itself: that saves a table for each. */
export class LeaseGroups<Key, One extends Lease = Lease> {
  readonly #groups = new Map<Key, One | Map<Ip, One>>();

  add(key: Key, lease: One): void {
    const group = this.#groups.get(key);
    if (group instanceof Map) group.set(lease.ip, lease);
    else if (group === undefined || group.ip === lease.ip) this.#groups.set(key, lease);
    else
      this.#groups.set(
        key,
        new Map([
          [group.ip, group],
          [lease.ip, lease],
        ]),
      );
  }

  remove(key: Key, { ip }: One): void {
    const group = this.#groups.get(key);
    if (group instanceof Map) {
      group.delete(ip);
      if (group.size === 0) this.#groups.delete(key);
    } else if (group?.ip === ip) this.#groups.delete(key);
  }

  /** Those that are equal stay in the order of their arrival. */
  sort(key: Key, order: (one: One, other: One) => number): void {
    const group = this.#groups.get(key);
    if (!(group instanceof Map)) return;
    const sorted = [...group.values()].toSorted(order);
    this.#groups.set(key, new Map(sorted.map((lease) => [lease.ip, lease])));
  }

  of(key: Key): readonly One[] {
    const group = this.#groups.get(key);
    if (group === undefined) return NONE;
    return group instanceof Map ? [...group.values()] : [group];
  }

  count(key: Key): number {
    const group = this.#groups.get(key);
    return group instanceof Map ? group.size : Number(group !== undefined);
  }

  keys(): IterableIterator<Key> {
    return this.#groups.keys();
  }

  /** Without a copy: for groups that may be large. */
  each(key: Key): IterableIterator<One> {
    const group = this.#groups.get(key);
    if (group instanceof Map) return group.values();
    return (group === undefined ? [] : [group]).values();
  }
}
