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
  const { ports, problems, ipv6 } = options;
  const { links, table } = ports.bridge;
  const { port, mac, vlan, etherType } = frame;
  const prefix = frame.prefix as ReportPrefix;
  if (links.bridge === undefined || !links.isOnBridge(links.get(port))) return;
  // A fork wakes with the MAC and address of its parent. Its frames must count as no evidence about the parent.
  if ((table.tiedMac(port) ?? mac) !== mac && prefix !== "flood") {
    if (prefix !== "solicit" && prefix !== "local")
      problems.dropped({ port, mac, reason: "mac-foreign" });
    return;
  }
  if (prefix === "solicit") return vlan === undefined ? options.solicited?.(frame) : undefined;
  const source = ipv6 && etherType === ETH_P_IPV6 ? ipv6At(frame, IPV6_SOURCE) : undefined;
  if (prefix === "local") {
    const local = source === "::" ? ipv6At(frame, IPV6_TARGET) : source;
    return local && vlan === undefined ? ipv6?.locals.claim(port, local) : undefined;
  }
  // A twin counts as its IPv4 address.
  const { ip = source && ipv6?.ipv4Of(source) } = addressesIn(frame);
  if (prefix === "flood") {
    options.flooded();
    return problems.flooding(port, mac);
  }
  if (prefix === "unleased") return ports.tell(mac, port, ip);
  if (prefix === "peer") return void checkPeer(frame, ip, options).catch(options.trouble);
  if (prefix === "source" && vlan !== undefined)
    return problems.dropped({ port, mac, reason: "vlan", number: vlan });
  if (ip !== undefined && ports.bridge.leases.holds(mac, ip)) {
    const verdict = ports.claim(port, mac);
    if (verdict.kind !== "refused") ports.place(port, mac);
    else if (verdict.reason !== "no-port")
      problems.dropped({ port, mac, ip, reason: verdict.reason });
    // The frame was dropped while an earlier one was getting the lease.
    if (prefix === "source" && verdict.kind !== "refused") answerForGateway(frame, options);
  } else if (prefix === "taken") {
    const isBridge = mac === links.bridge.mac;
    links.refresh(table.holder(mac) ?? port);
    if (isBridge || (table.holder(mac) ?? port) !== port)
      problems.dropped({ port, mac, reason: "mac-in-use", isLeftover: isLeftover(frame) });
  } else if (prefix === "source") {
    ports.tell(mac, port, ip);
    // QEMU announces a resumed or migrated VM this way. The VM loses nothing.
    if (etherType === ETH_P_RARP) return;
    if (ip === undefined && source !== undefined)
      return problems.dropped({
        port,
        mac,
        ip: source,
        reason: "address",
        isLeftover: isLeftover(frame),
      });
    if (ip === undefined)
      return problems.dropped({ port, mac, reason: "protocol", number: etherType });
    const lessee = ports.bridge.leases.macOf(ip);
    const { askedFor } = addressesIn(frame);
    const drop = {
      port,
      mac,
      ip,
      askedFor,
      twin: source,
      reason: "address",
      isLeftover: isLeftover(frame),
      lessee,
    } as const;
    const leased = options.leaseStatic?.({ port, mac, ip });
    const finish = (isLeased: boolean): void => {
      if (!isLeased) problems.dropped(drop);
      answerForGateway(frame, options);
    };
    // A static VM sends as soon as it has the answer, so its lease must be in force by then.
    if (leased === undefined) finish(false);
    else void leased.then(finish).catch(options.trouble);
  }
  // The kernel reports a lost carrier up to a second late. A VM that changed ports meanwhile need not ask twice.
  if (prefix !== "taken" || ip === undefined || (table.holder(mac) ?? port) !== port) return;
  const request = etherType === ETH_P_IP && vlan === undefined ? requestIn(frame) : undefined;
  if (request === undefined) return;
  ports.sync();
  options.serve(request, ip, port);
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
