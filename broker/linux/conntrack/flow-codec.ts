// Reads conntrack entries and writes the requests that delete them (linux/netfilter/nfnetlink_conntrack.h).

import { type Ip, ipFromNumber, ipv4FromUint } from "#core/address/address.ts";
import type { Flow, FlowTuple } from "#core/flow.ts";
import {
  attribute,
  eachAttribute,
  flag,
  nested,
  readAttributes,
  writeMessage,
} from "#broker/linux/netlink/netlink-codec.ts";

/** IPCTNL_MSG_CT_* in the subsystem NFNL_SUBSYS_CTNETLINK. */
export const conntrackMessage = { entry: 0x100, get: 0x101, delete: 0x102, count: 0x105 } as const;
/** struct nfgenmsg with AF_UNSPEC: entries of every family. */
export const EVERY_FAMILY = Buffer.alloc(4);

/** CTA_*, CTA_TUPLE_*, CTA_IP_* and CTA_PROTO_*. */
const cta = { original: 1, reply: 2, status: 3, id: 12, zone: 18 } as const;
const ctaTuple = { addresses: 1, transport: 2 } as const;
const ctaIp = { source4: 1, destination4: 2, source6: 3, destination6: 4 } as const;
const ctaProto = { number: 1, sourcePort: 2, destinationPort: 3 } as const;
const IPS_SEEN_REPLY = 2;
const CTA_STATS_GLOBAL_ENTRIES = 1;

/** Undefined for an entry that is neither IPv4 nor IPv6. */
export function readFlow(body: Buffer): Flow | undefined {
  let original: FlowTuple | undefined;
  let reply: FlowTuple | undefined;
  let replied = false;
  eachAttribute(body, EVERY_FAMILY.length, body.length, (type, start, end) => {
    if (type === cta.original) original = readTuple(body, start, end);
    else if (type === cta.reply) reply = readTuple(body, start, end);
    else if (type === cta.status) replied = (body.readUInt32BE(start) & IPS_SEEN_REPLY) !== 0;
  });
  return original && reply && { original, reply, replied };
}

/**
 * The request that deletes the entry of a dump. Its ID keeps the kernel from deleting a newer entry with the same tuple. Call
 * it only for an entry that {@link readFlow} accepts: a request without a tuple flushes the whole table.
 */
export function deleteRequest(body: Buffer): Buffer {
  const parts = [body.subarray(0, EVERY_FAMILY.length)];
  eachAttribute(body, EVERY_FAMILY.length, body.length, (type, start, end) => {
    if (type === cta.original) parts.push(nested(type, body.subarray(start, end)));
    else if (type === cta.id || type === cta.zone)
      parts.push(attribute(type, body.subarray(start, end)));
  });
  return writeMessage(conntrackMessage.delete, flag.request, 0, 0, Buffer.concat(parts));
}

/** The number of entries in the answer to a `count` request. */
export const readCount = (body: Buffer): number | undefined =>
  readAttributes(body, EVERY_FAMILY.length).get(CTA_STATS_GLOBAL_ENTRIES)?.readUInt32BE(0);

function readTuple(bytes: Buffer, from: number, to: number): FlowTuple | undefined {
  let source: Ip | undefined;
  let destination: Ip | undefined;
  let protocol = 0;
  let sourcePort = 0;
  let destinationPort = 0;
  eachAttribute(bytes, from, to, (part, start, end) => {
    if (part === ctaTuple.addresses)
      eachAttribute(bytes, start, end, (type, at) => {
        if (type === ctaIp.source4) source = ipv4FromUint(bytes.readUInt32BE(at));
        else if (type === ctaIp.destination4) destination = ipv4FromUint(bytes.readUInt32BE(at));
        else if (type === ctaIp.source6) source = readIpv6(bytes, at);
        else if (type === ctaIp.destination6) destination = readIpv6(bytes, at);
      });
    else if (part === ctaTuple.transport)
      eachAttribute(bytes, start, end, (type, at) => {
        if (type === ctaProto.number) protocol = bytes.readUInt8(at);
        else if (type === ctaProto.sourcePort) sourcePort = bytes.readUInt16BE(at);
        else if (type === ctaProto.destinationPort) destinationPort = bytes.readUInt16BE(at);
      });
  });
  return source && destination && { protocol, source, destination, sourcePort, destinationPort };
}

const readIpv6 = (bytes: Buffer, at: number): Ip =>
  ipFromNumber(6, (bytes.readBigUInt64BE(at) << 64n) | bytes.readBigUInt64BE(at + 8));
