// The rows of cursors, and of the reservations and VM records that are stored as cursors. Older releases ignore further parts.

import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { type LedgerRecord, reservationName, vmRecordName } from "#core/ledger/record.ts";
import { FLOATING_NAME, type Reservation } from "#core/ledger/reservations.ts";
import { ip, mac, oneOf, refuse, text } from "./record-part.ts";

/** Fills the place of a cursor's address. */
const NO_ADDRESS = "0.0.0.0";

export function cursorRow(
  record: Extract<LedgerRecord, { readonly kind: "cursor" | "reservation" | "vm" }>,
): readonly unknown[] {
  if (record.kind === "cursor") return [record.cursor.name, record.cursor.ip];
  if (record.kind === "vm")
    return [vmRecordName(record.vm.name), NO_ADDRESS, record.vm.macs, record.vm.sources];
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
  if (kind === "record")
    return { kind: "vm", vm: { name, macs: list(parts[0], mac), sources: list(parts[1], cidr) } };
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

const cidr = (value: unknown): string => formatPrefix(parsePrefix(text(value)) ?? refuse());

function list<Item>(value: unknown, read: (item: unknown) => Item): readonly Item[] {
  const items = value ?? [];
  return Array.isArray(items) ? items.map((item) => read(item)) : refuse();
}
