// The headers that tell packets apart, read from a line of nft's trace or from captured bytes.

import { ICMPV6 } from "#broker/dhcp6/packet.ts";
import { readIp } from "#broker/linux/netlink/route-codec.ts";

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
export const ECHO = { 4: { request: 8, reply: 0 }, 6: { request: 128, reply: 129 } } as const;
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
  const [ip, icmp] = field("ip6 saddr") === "" ? ["ip", "icmp"] : ["ip6", "icmpv6"];
  const echo = field(`${icmp} type`);
  // nft prints the identifier and the sequence number of ICMPv6 as one field of another message.
  const id = Number(field(`${icmp} id`)) || Number(field("icmpv6 parameter-problem")) >>> 16;
  return {
    protocol: / (tcp|udp|icmp)(?:v6)? (?:sport|type) /.exec(line)?.[1] ?? field("ip protocol"),
    source: field(`${ip} saddr`),
    destination: field(`${ip} daddr`),
    id: Number(field("ip id")),
    length: Number(field("ip length")),
    ...(echo.startsWith("echo-")
      ? asPorts(id, echo === "echo-request")
      : { sourcePort: Number(field("sport")), destinationPort: Number(field("dport")) }),
  };
}

/** `bytes` begins with the network header, and is padded with zeros. */
export function headersInBytes(bytes: Buffer, isArp: boolean): Headers {
  if (isArp) return arp(bytes.readUInt16BE(6) === 1);
  const isIpv6 = bytes.readUInt8(0) >> 4 === 6;
  const inner = bytes.subarray(isIpv6 ? 40 : (bytes.readUInt8(0) & 0xf) * 4);
  const next = isIpv6 ? (bytes[6] === ICMPV6 ? PROTOCOLS.icmp : bytes[6]) : bytes[9];
  const [protocol = String(next)] =
    Object.entries(PROTOCOLS).find(([, number]) => number === next) ?? [];
  const { request, reply } = ECHO[isIpv6 ? 6 : 4];
  const isEcho = inner[0] === request || inner[0] === reply;
  const [at, size] = isIpv6 ? [8, 16] : [12, 4];
  return {
    protocol,
    source: readIp(bytes.subarray(at, at + size)) ?? "",
    destination: readIp(bytes.subarray(at + size, at + 2 * size)) ?? "",
    id: isIpv6 ? 0 : bytes.readUInt16BE(4),
    length: bytes.readUInt16BE(isIpv6 ? 4 : 2),
    isReset: protocol === "tcp" && (inner.readUInt8(13) & TCP_FLAGS.reset) !== 0,
    ...(protocol === "icmp"
      ? asPorts(isEcho ? inner.readUInt16BE(4) : 0, inner[0] === request)
      : { sourcePort: inner.readUInt16BE(0), destinationPort: inner.readUInt16BE(2) }),
  };
}
