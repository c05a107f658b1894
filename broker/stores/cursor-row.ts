// The rows of cursors, and of the reservations and VM records that are stored as cursors. Older releases ignore further parts.

import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { type LedgerRecord, reservationName, vmRecordName } from "#core/ledger/record.ts";
import { FLOATING_NAME, type Reservation } from "#core/ledger/reservations.ts";
import type { VmPort, VmRecord } from "#core/ledger/vm-records.ts";
import { ip, mac, number, oneOf, refuse, text } from "./record-part.ts";

/** Fills the place of a cursor's address. */
const NO_ADDRESS = "0.0.0.0";

export function cursorRow(
  record: Extract<LedgerRecord, { readonly kind: "cursor" | "reservation" | "vm" }>,
): readonly unknown[] {
  if (record.kind === "cursor") return [record.cursor.name, record.cursor.ip];
  if (record.kind === "vm") return vmRow(record.vm);
  const { holder, ip: address, lastUser, members, cluster, outsidePool } = record.reservation;
  const row = [reservationName(holder), address, lastUser];
  if (outsidePool) return [...row, members, cluster, outsidePool];
  return (members ?? cluster) === undefined ? row : [...row, members, cluster];
}

/** A backup by an older release lacks the further parts. */
export function readCursor([, first, second, ...parts]: readonly unknown[]): LedgerRecord {
  const [key, address] = [text(first), ip(second)];
  const [, kind, name] = /^reserved:(mac|vm|record) (.+)$/s.exec(key) ?? [];
  if (name === undefined) return { kind: "cursor", cursor: { name: key, ip: address } };
  if (kind === "record") return { kind: "vm", vm: readVm(name, parts) };
  const [lastUser = null, members, cluster = null, outsidePool = null] = parts;
  const common = {
    ip: address,
    ...(lastUser === null ? {} : { lastUser: text(lastUser) }),
    ...(cluster === null ? {} : { cluster: oneOf(cluster, [true] as const) }),
    ...(outsidePool === null ? {} : { outsidePool: oneOf(outsidePool, [true] as const) }),
  };
  const reservation: Reservation =
    kind === "mac"
      ? { ...common, holder: { kind, name: mac(name) } }
      : FLOATING_NAME.test(name) && name.endsWith(` ${address}`)
        ? { ...common, holder: { kind: "floating", name: address }, members: list(members, text) }
        : { ...common, holder: { kind: "vm", name } };
  return { kind: "reservation", reservation };
}

function vmRow({ name, macs, sources, ports, transient }: VmRecord): readonly unknown[] {
  const row = [vmRecordName(name), NO_ADDRESS, macs, sources];
  if ((ports ?? transient) === undefined) return row;
  const rows = ports?.map((port) => [port.mac, port.name, port.index, port.boot, port.broughtMac]);
  return [...row, rows, transient];
}

function readVm(
  name: string,
  [macs, sources, ports = null, transient = null]: readonly unknown[],
): VmRecord {
  return {
    name,
    macs: list(macs, mac),
    sources: list(sources, cidr),
    ...(ports === null ? {} : { ports: list(ports, readPort) }),
    ...(transient === null ? {} : { transient: oneOf(transient, [true] as const) }),
  };
}

function readPort(row: unknown): VmPort {
  const [address, name, index, boot, broughtMac] = list(row, (part) => part);
  return {
    mac: mac(address),
    name: text(name),
    index: number(index),
    boot: number(boot),
    broughtMac: oneOf(broughtMac, [true, false]),
  };
}

const cidr = (value: unknown): string => formatPrefix(parsePrefix(text(value)) ?? refuse());

function list<Item>(value: unknown, read: (item: unknown) => Item): readonly Item[] {
  const items = value ?? [];
  return Array.isArray(items) ? items.map((item) => read(item)) : refuse();
}
