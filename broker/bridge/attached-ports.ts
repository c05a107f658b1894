// Ties the ports in the committed VM records to their MACs in the port table.

import type { PortTable } from "#core/bridge/port-table.ts";
import { type Change, type RecordKey, recordKey } from "#core/ledger/record.ts";
import type { PortId, VmRecord } from "#core/ledger/vm-records.ts";
import type { Millis } from "#core/time.ts";

export class AttachedPorts {
  /** Ports that a call is putting on the bridge or taking off it. */
  readonly changing = new Set<number>();
  readonly #table: PortTable;
  readonly #boot: number;
  readonly #records = new Map<RecordKey, VmRecord>();

  /** `boot` differs in every boot and every network namespace. */
  constructor(table: PortTable, boot: number) {
    this.#table = table;
    this.#boot = boot;
  }

  idOf({ index, name }: Omit<PortId, "boot">): PortId {
    return { index, name, boot: this.#boot };
  }

  /** A new link with the name of a deleted one has another index. */
  exists({ index, boot }: PortId): boolean {
    return boot === this.#boot && this.#table.facts(index) !== undefined;
  }

  /** Takes a committed change of any record. A port counts only if its link has been read. */
  follow(change: Change, now: Millis): void {
    if (change.op === "put" && change.record.kind !== "vm") return;
    const vm = change.op === "put" && change.record.kind === "vm" ? change.record.vm : undefined;
    const key = change.op === "put" ? recordKey(change.record) : change.key;
    const before = this.#records.get(key);
    if (vm === undefined) this.#records.delete(key);
    else this.#records.set(key, vm);
    const [old = [], ports = []] = [before, vm].map((one) =>
      one?.ports?.filter((port) => this.exists(port)),
    );
    for (const { index, mac } of old)
      if (!ports.some((port) => port.index === index)) this.#table.untie(index, mac);
    for (const { index, mac } of ports) this.#table.tie(index, mac, now);
    // A MAC's name decides which addresses its port passes.
    for (const mac of [...(before?.macs ?? []), ...(vm?.macs ?? [])])
      this.#table.changed.macs.add(mac);
  }
}
