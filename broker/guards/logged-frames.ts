// Acts on the frames that the source check logs: places a VM that returns without DHCP, and reports what was dropped.

import { type Ip, ipFromNumber, ipv4FromUint } from "#core/address/address.ts";
import { ipv4OfTwin } from "#core/address/twin.ts";
import type { ReportPrefix } from "#broker/node/guard-rules.ts";
import type { ArpAnswer, LoggedFrame, PortKernel } from "#broker/node/port-kernel.ts";
import type { LinkLocals } from "./link-locals.ts";
import { requestIn } from "./request-ports.ts";
import type { PortGuards } from "./port-guards.ts";
import type { PortProblems } from "./port-problems.ts";
import type { RuleSources } from "./wanted-rules.ts";

const ETH_P_IP = 0x0800;
const ETH_P_IPV6 = 0x86dd;
const ETH_P_ARP = 0x0806;
const ETH_P_RARP = 0x8035;
const ARP_REQUEST = 1;
const IPPROTO_TCP = 6;
/** Offset of the flags in a TCP header. */
const TCP_FLAGS = 13;
const SYN = 2;
const IPV6_HEADER = 40;
/** Offsets in an IPv6 packet: its source, and the target of a neighbour solicitation. */
const IPV6_SOURCE = 8;
const IPV6_TARGET = 48;
const UNSPECIFIED = ipv4FromUint(0);

/** Resolves to whether the sender got the address, because it is reserved for it or was its last. Undefined if it is neither. */
export type LeaseStatic = (source: ArpAnswer) => Promise<boolean> | undefined;

interface Ipv6Frames {
  readonly locals: LinkLocals;
  /** The IPv4 address whose twin this is. */
  readonly ipv4Of: (twin: Ip) => Ip | undefined;
}

export const ipv6Frames = (
  { ipv6Prefix, blocks }: Pick<RuleSources, "ipv6Prefix" | "blocks">,
  locals: LinkLocals,
): Ipv6Frames => ({
  locals,
  ipv4Of(twin) {
    const prefix = ipv6Prefix?.();
    const subnets = blocks().map(({ subnet }) => subnet);
    return prefix && ipv4OfTwin(prefix, twin, subnets);
  },
});

export interface LoggedFramesOptions {
  readonly leaseStatic?: LeaseStatic | undefined;
  readonly ports: PortGuards;
  readonly problems: Pick<PortProblems, "dropped" | "flooding">;
  readonly kernel: Pick<PortKernel, "sendArpReply">;
  readonly isGateway: (ip: Ip) => boolean;
  readonly flooded: () => void;
  /** Absent while IPv6 is off. */
  readonly ipv6?: Ipv6Frames | undefined;
  /** Also after IPv6 was turned off, for packets from addresses of the old prefix. */
  readonly solicited?: ((frame: LoggedFrame) => void) | undefined;
  /** Hands a dropped DHCP request to the server. */
  readonly serve: (datagram: Buffer, source: Ip, port: number) => void;
  readonly trouble: (error: Error) => void;
}

export function handleLoggedFrame(frame: LoggedFrame, options: LoggedFramesOptions): void {
  const { ports, problems } = options;
  const { links, table } = ports.bridge;
  const { port, mac, vlan } = frame;
  const prefix = frame.prefix as ReportPrefix;
  if (links.bridge === undefined || !links.isOnBridge(links.get(port))) return;
  if (prefix === "flood") {
    options.flooded();
    return problems.flooding(port, mac);
  }
  // A fork wakes with the MAC and address of its parent. Its frames must count as no evidence about the parent.
  const isForeign = (table.tiedMac(port) ?? mac) !== mac;
  if (prefix === "solicit" || prefix === "local")
    return isForeign || vlan !== undefined ? undefined : handleIpv6(frame, options);
  if (isForeign) return problems.dropped({ port, mac, reason: "mac-foreign" });
  const sender = senderOf(frame, options.ipv6);
  switch (prefix) {
    case "unleased":
      return ports.tell(mac, port, sender.ip);
    case "peer":
      return void checkPeer(frame, sender.ip, options).catch(options.trouble);
    case "source":
      return handleWrongSource(frame, sender, options);
    case "taken":
      return handleTakenMac(frame, sender.ip, options);
    default:
      return void placeHolder(frame, sender.ip, options);
  }
}

interface SenderAddress {
  /** A twin counts as its IPv4 address. */
  readonly ip: Ip | undefined;
  /** The source of an IPv6 packet, while IPv6 is on. */
  readonly source6: Ip | undefined;
}

function senderOf(frame: LoggedFrame, ipv6: Ipv6Frames | undefined): SenderAddress {
  const source6 = ipv6 && frame.etherType === ETH_P_IPV6 ? ipv6At(frame, IPV6_SOURCE) : undefined;
  const { ip = source6 && ipv6?.ipv4Of(source6) } = addressesIn(frame);
  return { ip, source6 };
}

/** A router solicitation, or the first use of a link-local address. */
function handleIpv6(frame: LoggedFrame, { ipv6, solicited }: LoggedFramesOptions): void {
  if (frame.prefix === "solicit") return solicited?.(frame);
  const { source6 } = senderOf(frame, ipv6);
  const local = source6 === "::" ? ipv6At(frame, IPV6_TARGET) : source6;
  if (local !== undefined) ipv6?.locals.claim(frame.port, local);
}

/** Puts a MAC that sends from its own address on the frame's port, if it may use that port. */
function placeHolder(
  { port, mac }: LoggedFrame,
  ip: Ip | undefined,
  { ports, problems }: LoggedFramesOptions,
): "placed" | "refused" | "no-holder" {
  if (ip === undefined || !ports.bridge.leases.holds(mac, ip)) return "no-holder";
  const verdict = ports.claim(port, mac);
  if (verdict.kind !== "refused") ports.place(port, mac);
  else if (verdict.reason !== "no-port")
    problems.dropped({ port, mac, ip, reason: verdict.reason });
  return verdict.kind === "refused" ? "refused" : "placed";
}

/** The kernel had the frame's MAC on another port. */
function handleTakenMac(
  frame: LoggedFrame,
  ip: Ip | undefined,
  options: LoggedFramesOptions,
): void {
  const { ports, problems } = options;
  const { links, table } = ports.bridge;
  const { port, mac } = frame;
  const isElsewhere = (): boolean => (table.holder(mac) ?? port) !== port;
  if (placeHolder(frame, ip, options) === "no-holder") {
    const isBridge = mac === links.bridge?.mac;
    links.refresh(table.holder(mac) ?? port);
    if (isBridge || isElsewhere())
      problems.dropped({ port, mac, reason: "mac-in-use", isLeftover: isLeftover(frame) });
  }
  // The kernel reports a lost carrier up to a second late. A VM that changed ports meanwhile need not ask twice.
  if (ip !== undefined && !isElsewhere()) serveDropped(frame, ip, options);
}

function serveDropped(frame: LoggedFrame, ip: Ip, { ports, serve }: LoggedFramesOptions): void {
  const isPlainIpv4 = frame.etherType === ETH_P_IP && frame.vlan === undefined;
  const request = isPlainIpv4 ? requestIn(frame) : undefined;
  if (request === undefined) return;
  ports.sync();
  serve(request, ip, frame.port);
}

/** The source check dropped the frame. */
function handleWrongSource(
  frame: LoggedFrame,
  { ip, source6 }: SenderAddress,
  options: LoggedFramesOptions,
): void {
  const { ports, problems } = options;
  const { port, mac, vlan, etherType } = frame;
  if (vlan !== undefined) return problems.dropped({ port, mac, reason: "vlan", number: vlan });
  const holder = placeHolder(frame, ip, options);
  // The frame was dropped while an earlier one was getting the lease.
  if (holder === "placed") answerForGateway(frame, options);
  if (holder !== "no-holder") return;
  ports.tell(mac, port, ip);
  // QEMU announces a resumed or migrated VM this way. The VM loses nothing.
  if (etherType === ETH_P_RARP) return;
  if (ip !== undefined) leaseOrReport(frame, ip, source6, options);
  else if (source6 === undefined)
    problems.dropped({ port, mac, reason: "protocol", number: etherType });
  else
    problems.dropped({ port, mac, ip: source6, reason: "address", isLeftover: isLeftover(frame) });
}

/** The sender has no lease of its address. It gets one if the address is reserved for it or was its last. */
function leaseOrReport(
  frame: LoggedFrame,
  ip: Ip,
  twin: Ip | undefined,
  options: LoggedFramesOptions,
): void {
  const { port, mac } = frame;
  const drop = {
    port,
    mac,
    ip,
    askedFor: addressesIn(frame).askedFor,
    twin,
    reason: "address",
    isLeftover: isLeftover(frame),
    lessee: options.ports.bridge.leases.macOf(ip),
  } as const;
  const leased = options.leaseStatic?.({ port, mac, ip });
  const finish = (isLeased: boolean): void => {
    if (!isLeased) options.problems.dropped(drop);
    answerForGateway(frame, options);
  };
  // A static VM sends as soon as it has the answer, so its lease must be in force by then.
  if (leased === undefined) finish(false);
  else void leased.then(finish).catch(options.trouble);
}

/** A restored VM needs the gateway's MAC to renew. The kernel must not answer, because it would learn the sender's address. */
function answerForGateway(
  frame: LoggedFrame,
  { ports, kernel, isGateway }: LoggedFramesOptions,
): void {
  const { ip, askedFor } = addressesIn(frame);
  const gatewayMac = ports.bridge.links.bridge?.mac;
  if (ip === undefined || askedFor === undefined || gatewayMac === undefined) return;
  if (isGateway(askedFor) && !isGateway(ip))
    kernel.sendArpReply(frame.port, { mac: gatewayMac, ip: askedFor }, { mac: frame.mac, ip });
}

/** The peer's MAC may have changed without a notification, or the port may lead to a container. */
async function checkPeer(
  frame: LoggedFrame,
  ip: Ip | undefined,
  options: LoggedFramesOptions,
): Promise<void> {
  const { ports } = options;
  const { port, mac } = frame;
  const isForeign = (): boolean => (ports.pinnedMac(port) ?? mac) !== mac;
  ports.bridge.links.refresh(port);
  const link = ports.bridge.links.get(port);
  if (link !== undefined && isForeign()) await ports.findContainers(link);
  if (isForeign() && (ip ?? UNSPECIFIED) !== UNSPECIFIED)
    handleLoggedFrame({ ...frame, prefix: "source" }, options);
  ports.sync();
}

/** Whether the frame is a TCP segment without SYN (RFC 9293). */
function isLeftover({ etherType, packet }: LoggedFrame): boolean {
  const isIpv6 = etherType === ETH_P_IPV6;
  const flags = packet[(isIpv6 ? IPV6_HEADER : ((packet[0] ?? 0) & 15) * 4) + TCP_FLAGS];
  const isTcp = (isIpv6 || etherType === ETH_P_IP) && packet[isIpv6 ? 6 : 9] === IPPROTO_TCP;
  return isTcp && flags !== undefined && (flags & SYN) === 0;
}

const ipv6At = ({ packet }: LoggedFrame, offset: number): Ip | undefined =>
  packet.length < offset + 16
    ? undefined
    : ipFromNumber(6, BigInt(`0x${packet.toString("hex", offset, offset + 16)}`));

/** The sender's IPv4 address, and the target of an ARP request (RFC 791, RFC 826). */
function addressesIn({ etherType, packet }: LoggedFrame): { ip?: Ip; askedFor?: Ip } {
  const at = (offset: number): Ip => ipv4FromUint(packet.readUInt32BE(offset));
  if (etherType === ETH_P_IP && packet.length >= 20) return { ip: at(12) };
  if (etherType !== ETH_P_ARP || packet.length < 28) return {};
  return packet.readUInt16BE(6) === ARP_REQUEST ? { ip: at(14), askedFor: at(24) } : { ip: at(14) };
}
