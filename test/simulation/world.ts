// All that one simulated run has: the store, the machines, the VMs, and a trace of what happened.

import { type Ip, ipFromNumber } from "#core/address/address.ts";
import { type Prefix, parsePrefix, prefixSize } from "#core/address/prefix.ts";
import { files } from "./edges.ts";
import { Machine } from "./machine.ts";
import { faultInChanges } from "./store-rules.ts";
import { type Snapshot, StoreServer } from "./store.ts";
import { time } from "./time.ts";
import { Vm } from "./vm.ts";

export const MACHINES = 5;
export const VMS = 8;
/** Eight blocks of five addresses, so that a freed block or address is soon given again. */
export const RANGE = parsePrefix("10.0.0.0/26")!;
export const BLOCK_LENGTH = 29;
export const ADDRESSES = Array.from({ length: Number(prefixSize(RANGE)) }, (_, host) =>
  ipFromNumber(4, RANGE.base + BigInt(host)),
);

export class World {
  readonly store = new StoreServer();
  readonly machines: readonly Machine[] = Array.from(
    { length: MACHINES },
    (_, at) => new Machine(this, at + 1),
  );
  readonly vms = Array.from({ length: VMS }, (_, at) => new Vm(at + 1));
  readonly trace: string[] = [];
  backup: Snapshot | undefined;
  /** The epochs that the operator has forgotten, which a restore may bring back. */
  readonly forgotten: {
    readonly node: string;
    readonly epoch: number;
    readonly subnet: Prefix | undefined;
    /** The text of its member file. */
    readonly state: string | undefined;
  }[] = [];
  /** A restore lost the owner of these addresses, and no node could say so. The manual admits their duplicates. */
  readonly undetectable = new Set<Ip>();
  /** How many operations of each kind took effect. */
  readonly counts = new Map<string, number>();
  failure: string | undefined;
  /** Leases or pools may have changed since the last check. */
  isChanged = false;

  constructor() {
    files.clear();
    this.store.onChange = (changes) => {
      for (const change of changes)
        this.note(`store: ${change.key} ${"value" in change ? change.value : "is deleted"}`);
      const fault = faultInChanges(this.store, changes);
      if (fault !== undefined) this.fail(fault);
    };
  }

  note(text: string): void {
    this.trace.push(`${(time.now / 1_000).toFixed(3)} ${text}`);
  }

  count(kind: string): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
  }

  changed(): void {
    this.isChanged = true;
  }

  fail(message: string): void {
    this.failure ??= message;
  }

  /** The machines that have a pool, and may run again with it. */
  nodes(): Machine[] {
    return this.machines.filter((machine) => !machine.isRetired && machine.pool() !== undefined);
  }
}
