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
  /** Only captured bytes show the fields from here on. */
  readonly isReset?: boolean;
  /** The largest segment that a SYN announces. */
  readonly mss?: number | undefined;
  /** The RCODE of a DNS response. */
  readonly dnsCode?: number | undefined;
  readonly report?: IcmpError | undefined;
}

/** An ICMP error of IPv4 (RFC 792). */
export interface IcmpError {
  readonly sender: string;
  readonly meaning: string;
  /** The identification of the packet that caused it. */
  readonly id: number;
  /** The next link's MTU, if the packet was too large (RFC 1191). */
  readonly mtu?: number | undefined;
}

export const ARP_PORT = 1;
export const DNS_PORT = 53;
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
  const source = readIp(bytes.subarray(at, at + size)) ?? "";
  const isDnsResponse = protocol === "udp" && inner.readUInt16BE(0) === DNS_PORT;
  return {
    protocol,
    source,
    mss: protocol === "tcp" ? mssIn(inner) : undefined,
    dnsCode: isDnsResponse ? (inner[11] ?? 0) & 0xf : undefined,
    report: protocol === "icmp" && !isIpv6 ? errorIn(inner, source) : undefined,
    destination: readIp(bytes.subarray(at + size, at + 2 * size)) ?? "",
    id: isIpv6 ? 0 : bytes.readUInt16BE(4),
    length: bytes.readUInt16BE(isIpv6 ? 4 : 2),
    isReset: protocol === "tcp" && (inner.readUInt8(13) & TCP_FLAGS.reset) !== 0,
    ...(protocol === "icmp"
      ? asPorts(isEcho ? inner.readUInt16BE(4) : 0, inner[0] === request)
      : { sourcePort: inner.readUInt16BE(0), destinationPort: inner.readUInt16BE(2) }),
  };
}

/** Systems put the MSS option first. */
const mssIn = (tcp: Buffer): number | undefined =>
  tcp.length >= 24 && tcp.readUInt8(12) >> 4 > 5 && tcp.readUInt16BE(20) === 0x0204
    ? tcp.readUInt16BE(22)
    : undefined;

const [UNREACHABLE, TIME_EXCEEDED, PARAMETER_PROBLEM, TOO_LARGE] = [3, 11, 12, 4];
export const BAD_HEADER = "the IP header is invalid";
const UNREACHABLE_CODES = [
  "it has no route there",
  "that host does not answer",
  "the protocol is refused",
  "nothing listens on that port, or a firewall rejects it",
  "the packet is too large",
];

function errorIn(icmp: Buffer, sender: string): IcmpError | undefined {
  const [type, code = 0] = icmp;
  if (type !== UNREACHABLE && type !== TIME_EXCEEDED && type !== PARAMETER_PROBLEM)
    return undefined;
  const id = icmp.readUInt16BE(12);
  if (type === PARAMETER_PROBLEM) return { sender, id, meaning: BAD_HEADER };
  if (type === TIME_EXCEEDED)
    return { sender, id, meaning: "the TTL ran out, as in a routing loop" };
  const meaning = UNREACHABLE_CODES[code] ?? "a firewall or a routing rule prohibits it";
  return { sender, id, meaning, mtu: code === TOO_LARGE ? icmp.readUInt16BE(6) : undefined };
}

const DNS_CODES = ["NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"];
export const dnsCodeName = (code: number): string => DNS_CODES[code] ?? `the code ${code}`;
/** A server that works gives one of these. */
export const isDnsAnswer = (code: number): boolean => /NOERROR|NXDOMAIN/.test(dnsCodeName(code));
