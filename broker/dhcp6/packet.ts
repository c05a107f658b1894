// IPv6 packets without extension headers (RFC 8200), and the Ethernet frames that carry the replies.

import { type Ip, type Mac, ipFromNumber, ipToNumber, macToBytes } from "#core/address/address.ts";
import { complement, sum } from "#broker/dhcp/checksum.ts";

export const ETHERTYPE_IPV6 = 0x86dd;
export const ICMPV6 = 58;
export const TCP = 6;
export const UDP = 17;
/** Proves that no router has forwarded the packet (RFC 4861 3.1). */
export const LINK_HOP_LIMIT = 255;
export const ADDRESS_BYTES = 16;
export const ETHERNET_HEADER = 14;
export const HEADER = 40;
const CHECKSUM_AT = { [ICMPV6]: 2, [TCP]: 16, [UDP]: 6 };

export interface Packet {
  readonly source: Ip;
  readonly hopLimit: number;
  readonly protocol: number;
  /** Starts at the ICMPv6 or UDP header. */
  readonly payload: Buffer;
}

export interface Station {
  readonly mac: Mac;
  readonly ip: Ip;
}

/** Undefined if the packet is cut short. Checksums are not verified: a virtio guest leaves them to the host. */
export function readPacket(bytes: Buffer): Packet | undefined {
  if (bytes.length < HEADER || bytes.readUInt8(0) >> 4 !== 6) return undefined;
  const end = HEADER + bytes.readUInt16BE(4);
  if (end > bytes.length) return undefined;
  return {
    source: readAddress(bytes, 8),
    hopLimit: bytes.readUInt8(7),
    protocol: bytes.readUInt8(6),
    payload: bytes.subarray(HEADER, end),
  };
}

/** `payload` starts at the ICMPv6, TCP or UDP header, whose checksum is zero. */
export function writeFrame(
  from: Station,
  to: Station,
  protocol: keyof typeof CHECKSUM_AT,
  payload: Uint8Array,
): Buffer {
  const frame = Buffer.concat([
    macToBytes(to.mac),
    macToBytes(from.mac),
    uint16(ETHERTYPE_IPV6),
    Buffer.of(0x60, 0, 0, 0),
    uint16(payload.length),
    Buffer.of(protocol, LINK_HOP_LIMIT),
    addressBytes(from.ip),
    addressBytes(to.ip),
    payload,
  ]);
  // The pseudo header is the protocol, the length, and the two addresses that precede the payload.
  const total = sum(frame, ETHERNET_HEADER + 8, frame.length, protocol + payload.length);
  frame.writeUInt16BE(
    complement(total) || 0xffff,
    ETHERNET_HEADER + HEADER + CHECKSUM_AT[protocol],
  );
  return frame;
}

/** For a packet that may be cut short. */
export const readSource = (bytes: Buffer): Ip | undefined =>
  bytes.length < HEADER ? undefined : readAddress(bytes, 8);

export const readAddress = (bytes: Buffer, at: number): Ip =>
  ipFromNumber(6, BigInt(`0x${bytes.toString("hex", at, at + ADDRESS_BYTES)}`));

export const addressBytes = (ip: Ip): Buffer =>
  Buffer.from(ipToNumber(ip).toString(16).padStart(32, "0"), "hex");

export const uint16 = (value: number): Buffer => Buffer.of(value >>> 8, value);
export const uint32 = (value: number): Buffer =>
  Buffer.of(value >>> 24, value >>> 16, value >>> 8, value);
