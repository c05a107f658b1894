// Ties the ports in the committed VM records to their MACs in the port table.

import type { PortTable } from "#core/bridge/port-table.ts";
import { type Change, type RecordKey, putVm, recordKey } from "#core/ledger/record.ts";
import { NO_LINK, type PortId, type VmPort, type VmRecord } from "#core/ledger/vm-records.ts";
import type { Millis } from "#core/time.ts";

export class AttachedPorts {
  /** Ports that a call is putting on the bridge or taking off it. */
  readonly changing = new Set<number>();
  readonly #table: PortTable;
  readonly #boot: number;
  readonly #records = new Map<RecordKey, VmRecord>();
  /** The indexes that the records name in this boot. */
  readonly #recorded = new Set<number>();
  /** Those whose link was deleted. A veth that comes from another namespace keeps its index, so an index can return. */
  readonly #deleted = new Set<number>();

  /** `boot` differs in every boot and every network namespace. */
  constructor(table: PortTable, boot: number) {
    this.#table = table;
    this.#boot = boot;
  }

  idOf({ index, name }: Omit<PortId, "boot">): PortId {
    return { index, name, boot: this.#boot };
  }

  /** A new link with the name or the index of a deleted one is another port. */
  exists({ index, boot }: PortId): boolean {
    const isOfBoot = boot === this.#boot && !this.#deleted.has(index);
    return isOfBoot && this.#table.facts(index) !== undefined;
  }

  /** Whether a record still names this index for a deleted port. */
  isDeleted(index: number): boolean {
    return this.#deleted.has(index);
  }

  /** The deleted ports whose records still name their index. */
  deleted(): readonly Omit<PortId, "name">[] {
    return Array.from(this.#deleted, (index) => ({ index, boot: this.#boot }));
  }

  /** Takes a link that may have been deleted. */
  setLink(index: number): void {
    if (this.#table.facts(index) === undefined && this.#recorded.has(index))
      this.#deleted.add(index);
  }

  /** Takes the records at the start. Off the bridge, only a running VM's port is known not to be a new link. */
  recall(vms: Iterable<VmRecord>, now: Millis): void {
    for (const vm of vms) {
      for (const { index, name } of this.#ofBoot(vm)) {
        const link = this.#table.facts(index);
        if (link?.onBridge === false && !(link.carrier && link.name === name))
          this.#deleted.add(index);
      }
      this.follow(putVm(vm), now);
    }
  }

  /** Takes a committed change of any record. A port counts only if its link has been read. */
  follow(change: Change, now: Millis): void {
    if (change.op === "put" && change.record.kind !== "vm") return;
    const vm = change.op === "put" && change.record.kind === "vm" ? change.record.vm : undefined;
    const key = change.op === "put" ? recordKey(change.record) : change.key;
    const before = this.#records.get(key);
    if (vm === undefined) this.#records.delete(key);
    else this.#records.set(key, vm);
    const ports = this.#ofBoot(vm);
    for (const { index, mac } of this.#ofBoot(before)) {
      if (ports.some((port) => port.index === index)) continue;
      this.#table.untie(index, mac);
      this.#recorded.delete(index);
      this.#deleted.delete(index);
    }
    for (const port of ports) {
      this.#recorded.add(port.index);
      if (this.exists(port)) this.#table.tie(port.index, port.mac, now);
      else this.#deleted.add(port.index);
    }
    // A MAC's name decides which addresses its port passes.
    for (const mac of [...(before?.macs ?? []), ...(vm?.macs ?? [])])
      this.#table.changed.macs.add(mac);
  }

  #ofBoot(vm: VmRecord | undefined): readonly VmPort[] {
    return vm?.ports?.filter(({ boot, index }) => boot === this.#boot && index !== NO_LINK) ?? [];
  }
}
