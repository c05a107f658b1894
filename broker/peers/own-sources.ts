// The source prefixes of the VMs that have an address on this node. The other nodes route them here.

import { type Prefix, parsePrefix } from "#core/address/prefix.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Change, concernsVmRecord } from "#core/ledger/record.ts";
import type { VmRecord } from "#core/ledger/vm-records.ts";

export interface OwnSources {
  readonly list: () => readonly Prefix[];
  /** Sets the one listener. */
  onChange(listener: () => void): void;
}

export function followOwnSources(services: {
  readonly ledger: Ledger;
  onCommit(action: (changes: readonly Change[]) => void): void;
}): OwnSources {
  const { ledger } = services;
  const findRouters = (): readonly VmRecord[] =>
    [...ledger.vms.all()].filter(({ sources }) => sources.length > 0);
  let routers = findRouters();
  const isLeased = ({ macs }: VmRecord): boolean =>
    macs.some((mac) => ledger.heldByGuest(mac).length + ledger.containersOfMac(mac).length > 0);
  const find = (): readonly string[] =>
    [...new Set(routers.filter(isLeased).flatMap(({ sources }) => sources))].toSorted();
  let current = find();
  let changed: (() => void) | undefined;
  services.onCommit((changes) => {
    if (changes.some(concernsVmRecord)) routers = findRouters();
    const before = current;
    current = find();
    if (current.join() !== before.join()) changed?.();
  });
  return {
    list: () => current.flatMap((text) => parsePrefix(text) ?? []),
    onChange: (listener) => void (changed = listener),
  };
}
