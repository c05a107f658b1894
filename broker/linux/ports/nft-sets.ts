// Changes and reads the elements of nftables sets over an open netlink socket (linux/netfilter/nf_tables.h).

import { type Ip, type Mac, ipv4ToUint, macFromBytes, writeMac } from "#core/address/address.ts";
import type { ElementChange, NftSets, SetName, TableName } from "#broker/node/port-kernel.ts";
import {
  HEADER_BYTES,
  NESTED,
  attribute,
  attributeEnd,
  attributeStarts,
  eachAttribute,
  flag,
  readAttributes,
  readText,
  text,
  writeMessage,
} from "#broker/linux/netlink/netlink-codec.ts";
import { type NetlinkCalls, check } from "#broker/linux/netlink/netlink-calls.ts";
import { ipBytes, readIp } from "#broker/linux/netlink/route-codec.ts";

export const NFNLGRP_NFTABLES = 7;
const SUBSYSTEM = 10;
/** NFT_MSG_NEWSETELEM, GETSETELEM and DELSETELEM in that subsystem. */
const message = { add: 0xa0c, get: 0xa0d, delete: 0xa0e } as const;
const families = { inet: 1, bridge: 7 } as const;
/** NFTA_SET_ELEM_LIST_*. Every other object names its table in attribute 1 too. */
const list = { table: 1, set: 2, elements: 3 } as const;
/** Bytes of struct nfgenmsg. */
const FIXED_BYTES = 4;
/** A key lies three attributes deep, each of type 1: list element, key, value. */
const KEY_DEPTH = 3;
const BATCH_BEGIN = writeMessage(16, flag.request, 0, 0, Buffer.of(0, 0, 0, SUBSYSTEM));
const BATCH_END = writeMessage(17, flag.request, 0, 0, Buffer.of(0, 0, 0, SUBSYSTEM));
/** An error quotes its message, and must fit the read buffer. */
const KEYS_PER_MESSAGE = 192;
const VERDICTS_PER_MESSAGE = 64;
const MESSAGE_BYTES = 12 * 1024;
/** Below the default send buffer. Larger changes take several transactions, in order. */
const BATCH_BYTES = 128 * 1024;
const READ_LIMIT = 4_096;
/** Between the fields of a key. */
const SEPARATOR = " . ";

/** `notifications` is subscribed to NFNLGRP_NFTABLES and does not receive the changes of `calls`. */
export function nftSets(calls: NetlinkCalls, notifications: NetlinkCalls): NftSets {
  const batch = Buffer.alloc(BATCH_BYTES);
  const view = new DataView(batch.buffer, batch.byteOffset);
  const start = BATCH_BEGIN.copy(batch);
  const send = (end: number): number => {
    batch.set(BATCH_END, end);
    check(calls.exchange(batch.subarray(0, end + BATCH_END.length)), "change nftables sets");
    return start;
  };
  return {
    change(changes) {
      let at = start;
      for (const { op, set, keys, chain } of changes) {
        const step = chain === undefined ? KEYS_PER_MESSAGE : VERDICTS_PER_MESSAGE;
        for (let from = 0; from < keys.length; from += step) {
          if (at + MESSAGE_BYTES > BATCH_BYTES) at = send(at);
          at = writeChange(batch, view, at, {
            op,
            set,
            chain,
            keys: keys.slice(from, from + step),
          });
        }
      }
      if (at > start) send(at);
    },
    keys(set) {
      const keys: string[] = [];
      const { name, keyBytes } = layoutOf(set);
      const code = calls.call(message.get, flag.dump, name, ({ type, body }) => {
        const elements =
          type === message.add ? readAttributes(body, FIXED_BYTES).get(list.elements) : undefined;
        if (elements === undefined) return;
        eachAttribute(elements, 0, elements.length, (_type, from, to) => {
          const at = attributeStarts(elements, from, to)[1];
          // The value lies one attribute deeper.
          if (at !== undefined && attributeEnd(elements, at) === at + 4 + ((keyBytes + 3) & ~3))
            keys.push(readKey(set, elements, at + 4));
        });
      });
      return code === 0 ? keys : undefined;
    },
    writers: (tables) => tableWriters(notifications, tables),
  };
}

export function tableWriters(
  notifications: NetlinkCalls,
  tables: readonly TableName[],
  mayBeFilled?: (set: string) => boolean,
): number | "lost" {
  const writers = new Set<number>();
  const { lost, more } = notifications.drain(READ_LIMIT, ({ type, body, port }) => {
    if (writers.has(port)) return;
    if (
      type === message.add &&
      mayBeFilled?.(readText(readAttributes(body, FIXED_BYTES).get(list.set)))
    )
      return;
    const name = (): string => readText(readAttributes(body, FIXED_BYTES).get(list.table));
    if (tables.some(({ family, table }) => body[0] === families[family] && name() === table))
      writers.add(port);
  });
  return lost || more ? "lost" : writers.size;
}

/** NFTA_SET_ELEM_DATA, which holds NFTA_DATA_VERDICT with its code, NFT_GOTO, and its chain. */
function verdictOf(chain: string): Buffer {
  const code = attribute(1, Buffer.of(0xff, 0xff, 0xff, 0xfc));
  return attribute(
    2 | NESTED,
    attribute(2 | NESTED, Buffer.concat([code, attribute(2, text(chain))])),
  );
}

interface SetLayout {
  /** The start of a message's body: family, table and set. */
  readonly name: Buffer;
  readonly keyBytes: number;
  /** Where each field of a key starts. */
  readonly offsets: readonly number[];
}
const layouts = new WeakMap<SetName, SetLayout>();

/** Each field of a concatenation is padded to four bytes. */
const bytesOf = (field: SetName["type"][number]): number =>
  field === "ifname" || field === "ipv6_addr" ? 16 : field === "ether_addr" ? 8 : 4;

function layoutOf(set: SetName): SetLayout {
  const known = layouts.get(set);
  if (known !== undefined) return known;
  const name = Buffer.concat([
    Buffer.of(families[set.family], 0, 0, 0),
    attribute(list.table, text(set.table)),
    attribute(list.set, text(set.set)),
  ]);
  let padded = 0;
  const offsets = set.type.map((field) => (padded += bytesOf(field)) - bytesOf(field));
  const layout = { name, offsets, keyBytes: set.type.join() === "ether_addr" ? 6 : padded };
  layouts.set(set, layout);
  return layout;
}

/** Writes one message in place, because an ACK waits for it. Returns its end. */
function writeChange(
  batch: Buffer,
  view: DataView,
  start: number,
  { op, set, keys, chain }: ElementChange,
): number {
  const { name, keyBytes, offsets } = layoutOf(set);
  const elementBytes = KEY_DEPTH * 4 + ((keyBytes + 3) & ~3);
  const verdict = chain === undefined ? undefined : verdictOf(chain);
  const wholeBytes = elementBytes + (verdict?.length ?? 0);
  const listBytes = 4 + keys.length * wholeBytes;
  const listAt = start + HEADER_BYTES + name.length;
  // The sequence number, the port and all padding stay zero.
  batch.fill(0, start, listAt + listBytes);
  view.setUint32(start, listAt + listBytes - start, true);
  view.setUint16(start + 4, message[op], true);
  view.setUint16(start + 6, flag.request | (op === "add" ? flag.create : 0), true);
  batch.set(name, start + HEADER_BYTES);
  // An attribute's header is its length, then its type.
  view.setUint32(listAt, listBytes | ((list.elements | NESTED) << 16), true);
  let element = listAt + 4;
  for (const key of keys) {
    view.setUint32(element, wholeBytes | ((1 | NESTED) << 16), true);
    view.setUint32(element + 4, (elementBytes - 4) | ((1 | NESTED) << 16), true);
    view.setUint32(element + 8, (4 + keyBytes) | (1 << 16), true);
    // String.split calls into V8's runtime, which costs more than the rest of the element.
    for (let index = 0, from = 0; index < offsets.length; index++) {
      const field = set.type[index];
      const found = key.indexOf(SEPARATOR, from);
      const to = found < 0 ? key.length : found;
      const value = key.slice(from, to);
      from = to + SEPARATOR.length;
      const at = element + KEY_DEPTH * 4 + (offsets[index] ?? 0);
      if (field === "ether_addr") writeMac(batch, at, value as Mac);
      else if (field === "ifname") batch.write(value, at, 15);
      else if (field === "ipv4_addr") view.setUint32(at, ipv4ToUint(value as Ip));
      else if (field === "ipv6_addr") batch.set(ipBytes(value as Ip), at);
      else view.setUint32(at, Number(value), true);
    }
    verdict?.copy(batch, element + elementBytes);
    element += wholeBytes;
  }
  return element;
}

function readKey({ type }: SetName, key: Buffer, start: number): string {
  let at = start;
  const values = type.map((field) => {
    const from = at;
    at += bytesOf(field);
    if (field === "ether_addr") return macFromBytes(key, from);
    if (field === "ifname") return readText(key.subarray(from, at));
    if (field === "ipv4_addr" || field === "ipv6_addr") return readIp(key.subarray(from, at));
    return key.readUInt32LE(from);
  });
  return values.join(SEPARATOR);
}
