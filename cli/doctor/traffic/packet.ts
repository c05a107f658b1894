// The headers that tell packets apart, read from a line of nft's trace or from captured bytes.

import { ipv4FromUint } from "#core/address/address.ts";

export interface Headers {
  /** arp, icmp, tcp, udp, or a number. */
  readonly protocol: string;
  /** Empty for ARP, because nft does not print its addresses. */
  readonly source: string;
  readonly destination: string;
  /** A ping's identifier is its source port, and the destination port of its reply. ARP has the port 1 likewise. */
  readonly sourcePort: number;
  readonly destinationPort: number;
  /** The IP header's identification, which NAT does not change. */
  readonly id: number;
  readonly length: number;
  readonly isReset?: boolean;
}

export const ARP_PORT = 1;
export const PROTOCOLS = { icmp: 1, tcp: 6, udp: 17 } as const;
export const [ECHO_REPLY, ECHO_REQUEST] = [0, 8];
export const TCP_FLAGS = { syn: 2, reset: 4 } as const;

const asPorts = (port: number, isRequest: boolean) => ({
  sourcePort: isRequest ? port : 0,
  destinationPort: isRequest ? 0 : port,
});

const arp = (isRequest: boolean): Headers => ({
  protocol: "arp",
  source: "",
  destination: "",
  id: 0,
  length: 0,
  ...asPorts(ARP_PORT, isRequest),
});

export function headersInTrace(line: string): Headers {
  const field = (name: string): string => new RegExp(` ${name} (\\S+)`).exec(line)?.[1] ?? "";
  if (field("arp operation") !== "") return arp(field("arp operation") === "request");
  const echo = field("icmp type");
  return {
    protocol: / (tcp|udp|icmp) (?:sport|type) /.exec(line)?.[1] ?? field("ip protocol"),
    source: field("ip saddr"),
    destination: field("ip daddr"),
    id: Number(field("ip id")),
    length: Number(field("ip length")),
    ...(echo.startsWith("echo-")
      ? asPorts(Number(field("icmp id")), echo === "echo-request")
      : { sourcePort: Number(field("sport")), destinationPort: Number(field("dport")) }),
  };
}

/** `bytes` begins with the network header, and is padded with zeros. */
export function headersInBytes(bytes: Buffer, isArp: boolean): Headers {
  if (isArp) return arp(bytes.readUInt16BE(6) === 1);
  const inner = bytes.subarray((bytes.readUInt8(0) & 0xf) * 4);
  const [protocol = String(bytes[9])] =
    Object.entries(PROTOCOLS).find(([, number]) => number === bytes[9]) ?? [];
  const isEcho = inner[0] === ECHO_REQUEST || inner[0] === ECHO_REPLY;
  return {
    protocol,
    source: ipv4FromUint(bytes.readUInt32BE(12)),
    destination: ipv4FromUint(bytes.readUInt32BE(16)),
    id: bytes.readUInt16BE(4),
    length: bytes.readUInt16BE(2),
    isReset: protocol === "tcp" && (inner.readUInt8(13) & TCP_FLAGS.reset) !== 0,
    ...(protocol === "icmp"
      ? asPorts(isEcho ? inner.readUInt16BE(4) : 0, inner[0] === ECHO_REQUEST)
      : { sourcePort: inner.readUInt16BE(0), destinationPort: inner.readUInt16BE(2) }),
  };
}
