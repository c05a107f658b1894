// Answers a packet from an address of an earlier prefix, so that its connection fails at once (RFC 7084, L-14).

import type { Ip, Mac } from "#core/address/address.ts";
import { LINK_LOCAL_ROUTER } from "#core/address/twin.ts";
import { proxyAdvertisement } from "./discovery.ts";
import { HEADER, ICMPV6, TCP, readAddress, uint32, writeFrame } from "./packet.ts";

const TCP_HEADER = 20;
const flag = { fin: 1, syn: 2, reset: 4, ack: 16 } as const;
const [UNREACHABLE, SOURCE_FAILED_POLICY] = [1, 5];
const [ECHO_REQUEST, NEIGHBOUR_SOLICITATION] = [128, 135];
const MULTICAST = 0xff;

export interface Link {
  readonly router: Mac;
  readonly guest: Mac;
  /** Whether the address was the node's, or reached through it. */
  readonly isOld: (ip: Ip) => boolean;
}

/** `bytes` is the start of an IPv6 packet. Undefined where no answer is due, as for an error or a multicast (RFC 4443 2.4). */
export function refusalOf(bytes: Buffer, link: Link): Buffer | undefined {
  if (bytes.length < HEADER + 8) return undefined;
  const [protocol, upper] = [bytes.readUInt8(6), bytes.subarray(HEADER)];
  const guest = { mac: link.guest, ip: readAddress(bytes, 8) };
  const router = { mac: link.router, ip: LINK_LOCAL_ROUTER };
  // A pod sends nothing until its old gateway answers.
  if (protocol === ICMPV6 && upper[0] === NEIGHBOUR_SOLICITATION) {
    const target = upper.length < 24 ? undefined : readAddress(upper, 8);
    const isRouter = target !== undefined && (target === LINK_LOCAL_ROUTER || link.isOld(target));
    return isRouter ? proxyAdvertisement(router, guest, target) : undefined;
  }
  if (bytes[24] === MULTICAST || (protocol === ICMPV6 && upper[0] !== ECHO_REQUEST))
    return undefined;
  if (protocol !== TCP) {
    const header = Buffer.of(UNREACHABLE, SOURCE_FAILED_POLICY, 0, 0, 0, 0, 0, 0);
    return writeFrame(router, guest, ICMPV6, Buffer.concat([header, bytes]));
  }
  // An open connection ignores ICMP errors.
  const reset = resetOf(upper, bytes.readUInt16BE(4));
  return reset && writeFrame({ ...router, ip: readAddress(bytes, 24) }, guest, TCP, reset);
}

/** RFC 9293 3.10.7.1. `length` is that of the whole segment. */
function resetOf(segment: Buffer, length: number): Buffer | undefined {
  const flags = segment[13] ?? 0;
  if (segment.length < TCP_HEADER || (flags & flag.reset) !== 0) return undefined;
  const data = length - (segment.readUInt8(12) >> 4) * 4;
  const next = segment.readUInt32BE(4) + data + Math.sign(flags & flag.syn) + (flags & flag.fin);
  const hasAck = (flags & flag.ack) !== 0;
  return Buffer.concat([
    segment.subarray(2, 4),
    segment.subarray(0, 2),
    uint32(hasAck ? segment.readUInt32BE(8) : 0),
    uint32(hasAck ? 0 : next),
    Buffer.of((TCP_HEADER / 4) << 4, hasAck ? flag.reset : flag.reset | flag.ack),
    Buffer.alloc(6),
  ]);
}
