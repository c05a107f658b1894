// IPv4 and UDP headers around a payload, checksums computed in full: guests drop what a network card was to finish.

import { complement, sum } from "#broker/dhcp/checksum.ts";

export const HEADERS_SIZE = 28;
const IP_HEADER = 20;
const UDP_HEADER = 8;
const UDP = 17;
const TTL = 64;
const DO_NOT_FRAGMENT = 0x4000;

export interface Flow {
  /** IPv4 addresses as unsigned 32-bit numbers. */
  readonly source: number;
  readonly destination: number;
  readonly sourcePort: number;
  readonly destinationPort: number;
}

/** Writes the datagram at the start of `target` (RFC 791 3.1, RFC 768) and answers with its length. */
export function writeDatagram(target: Uint8Array, flow: Flow, payload: Uint8Array): number {
  const udpLength = UDP_HEADER + payload.length;
  const length = IP_HEADER + udpLength;
  writeIpHeader(target, flow, UDP, length);
  const view = new DataView(target.buffer, target.byteOffset, HEADERS_SIZE);
  view.setUint16(20, flow.sourcePort);
  view.setUint16(22, flow.destinationPort);
  view.setUint16(24, udpLength);
  view.setUint16(26, 0);
  target.set(payload, HEADERS_SIZE);
  // The pseudo header is both addresses, the protocol and the length; they stand right before the UDP header.
  const checksum = complement(sum(target, 12, length, UDP + udpLength));
  // Zero stays zero, which means no checksum. RFC 768 has 0xffff for it, but BusyBox's udhcpc refuses that in every retry.
  view.setUint16(26, checksum);
  return length;
}

export function writeIpHeader(
  target: Uint8Array,
  flow: Pick<Flow, "source" | "destination">,
  protocol: number,
  length: number,
  id = 0,
): void {
  const view = new DataView(target.buffer, target.byteOffset, IP_HEADER);
  view.setUint16(0, 0x4500);
  view.setUint16(2, length);
  view.setUint16(4, id);
  view.setUint16(6, DO_NOT_FRAGMENT);
  view.setUint16(8, (TTL << 8) | protocol);
  view.setUint16(10, 0);
  view.setUint32(12, flow.source);
  view.setUint32(16, flow.destination);
  view.setUint16(10, complement(sum(target, 0, IP_HEADER, 0)));
}
