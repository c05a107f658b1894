// Neighbour Discovery (RFC 4861): reads and writes solicitations and advertisements.

import { type Ip, ip, macFromBytes, macToBytes } from "#core/address/address.ts";
import { type Prefix, prefixAddress, prefixSize } from "#core/address/prefix.ts";
import {
  ETHERNET_HEADER,
  ICMPV6,
  LINK_HOP_LIMIT,
  type Packet,
  type Station,
  addressBytes,
  readAddress,
  readPacket,
  uint16,
  uint32,
  writeFrame,
} from "./packet.ts";

const type = {
  routerSolicitation: 133,
  routerAdvertisement: 134,
  neighbourSolicitation: 135,
  neighbourAdvertisement: 136,
} as const;
const option = { sourceMac: 1, targetMac: 2, prefix: 3, mtu: 5, route: 24 } as const;
/** Options are measured in units of this many bytes. */
const UNIT = 8;
const HOP_LIMIT = 64;
/** The flags M and O: the address and the other settings come by DHCPv6. */
const MANAGED_AND_OTHER = 0xc0;
/** The flag L without A: VMs form no address of their own in the prefix. */
const ON_LINK = 0x80;
/** The flags R and S. A proxy does not override the answer of the address's holder (RFC 4861 7.2.8). */
const ROUTER_AND_SOLICITED = 0xc0;
const OVERRIDE = 0x20;
const ROUTER_AND_OVERRIDE = 0xa0;
/** In seconds, and the longest possible (RFC 8319): VMs keep their routes while the broker is stopped. */
const LIFETIME = 0xffff;
const ALL_NODES: Station = {
  mac: macFromBytes(Uint8Array.of(0x33, 0x33, 0, 0, 0, 1)),
  ip: ip("ff02::1"),
};
/** The 13 bytes that every solicited-node group begins with. */
const SOLICITED_NODES = addressBytes(ip("ff02::1:ff00:0")).subarray(0, 13);

export type Solicitation =
  | { readonly type: "router-solicitation" }
  | { readonly type: "neighbour-solicitation"; readonly target: Ip };

export interface Advertisement {
  /** Undefined: IPv6 was turned off, and the advertisement only ends the default route. */
  readonly prefix: Prefix | undefined;
  readonly mtu: number;
  readonly hasDefaultRoute: boolean;
}

/** Undefined for an invalid solicitation (RFC 4861 6.1.1 and 7.1.1), and for any other message. */
export function readSolicitation({ hopLimit, payload }: Packet): Solicitation | undefined {
  if (hopLimit !== LINK_HOP_LIMIT || payload[1] !== 0) return undefined;
  if (payload[0] === type.routerSolicitation && endsWithOptions(payload, 8))
    return { type: "router-solicitation" };
  if (payload[0] === type.neighbourSolicitation && endsWithOptions(payload, 24))
    return { type: "neighbour-solicitation", target: readAddress(payload, 8) };
  return undefined;
}

/** Goes to the target's solicited-node group (RFC 4291 2.7.1). */
export function neighbourSolicitation(from: Station, target: Ip): Buffer {
  const bytes = addressBytes(target);
  const group = Buffer.concat([SOLICITED_NODES, bytes.subarray(SOLICITED_NODES.length)]);
  const mac = macFromBytes(Uint8Array.of(0x33, 0x33, ...group.subarray(-4)));
  const message = Buffer.concat([
    Buffer.of(type.neighbourSolicitation, 0, 0, 0, 0, 0, 0, 0),
    bytes,
    optionOf(option.sourceMac, macToBytes(from.mac)),
  ]);
  return writeFrame(from, { mac, ip: readAddress(group, 0) }, ICMPV6, message);
}

/** The target of a neighbour advertisement, and the MAC that sent the frame. Undefined for any other frame. */
export function readAdvertisedStation(frame: Buffer): Station | undefined {
  const packet = readPacket(frame.subarray(ETHERNET_HEADER));
  if (packet?.protocol !== ICMPV6 || packet.hopLimit !== LINK_HOP_LIMIT) return undefined;
  const { payload } = packet;
  return payload[0] === type.neighbourAdvertisement && endsWithOptions(payload, 24)
    ? { mac: macFromBytes(frame.subarray(6)), ip: readAddress(payload, 8) }
    : undefined;
}

/** The frame for all nodes on one port. It names the router's MAC, which corrects the cache of a migrated VM. */
export function routerAdvertisement(router: Station, content: Advertisement): Buffer {
  const { prefix, mtu, hasDefaultRoute } = content;
  const message = Buffer.concat([
    Buffer.of(type.routerAdvertisement, 0, 0, 0, HOP_LIMIT, prefix ? MANAGED_AND_OTHER : 0),
    uint16(hasDefaultRoute ? LIFETIME : 0),
    // The VM keeps its own reachable time and retransmission timer.
    Buffer.alloc(8),
    optionOf(option.sourceMac, macToBytes(router.mac)),
    optionOf(option.mtu, uint16(0), uint32(mtu)),
    ...(hasDefaultRoute || prefix === undefined ? [] : prefixOptions(prefix)),
  ]);
  return writeFrame(router, ALL_NODES, ICMPV6, message);
}

/** Tells the VM to send its packets for `target` to the router. */
export const proxyAdvertisement = (router: Station, vm: Station, target: Ip): Buffer =>
  neighbourAdvertisement(router, vm, target, ROUTER_AND_SOLICITED);

/** Replaces the MAC that the link's other nodes have cached for the address (RFC 4861 7.2.6). */
export const overrideAdvertisement = (owner: Station): Buffer =>
  neighbourAdvertisement(owner, ALL_NODES, owner.ip, OVERRIDE);

/** The same for the router's own address. Without the flag R, a VM would remove its default route. */
export const routerOverride = (router: Station): Buffer =>
  neighbourAdvertisement(router, ALL_NODES, router.ip, ROUTER_AND_OVERRIDE);

function neighbourAdvertisement(from: Station, to: Station, target: Ip, flags: number): Buffer {
  const message = Buffer.concat([
    Buffer.of(type.neighbourAdvertisement, 0, 0, 0, flags, 0, 0, 0),
    addressBytes(target),
    optionOf(option.targetMac, macToBytes(from.mac)),
  ]);
  return writeFrame(from, to, ICMPV6, message);
}

/**
 * Leads a VM without a default route to the prefix. The Linux kernel by default, and dhcpcd 9, ignore route options (RFC 4191),
 * so the prefix is also on-link. The routes are for its halves, which win over the on-link route and need no proxy.
 */
function prefixOptions(prefix: Prefix): readonly Buffer[] {
  const lifetime = uint32(LIFETIME);
  const bytesOf = (base: bigint): Buffer => addressBytes(prefixAddress({ ...prefix, base }));
  const head = Buffer.of(prefix.length, ON_LINK);
  return [
    optionOf(option.prefix, head, lifetime, lifetime, uint32(0), bytesOf(prefix.base)),
    ...[prefix.base, prefix.base + prefixSize(prefix) / 2n].map((base) =>
      optionOf(option.route, Buffer.of(prefix.length + 1, 0), lifetime, bytesOf(base)),
    ),
  ];
}

function optionOf(code: number, ...parts: readonly Uint8Array[]): Buffer {
  const value = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(code, (value.length + 2) / UNIT), value]);
}

/** Whether whole options fill the message from `start` on. */
function endsWithOptions(message: Buffer, start: number): boolean {
  let at = start;
  while (at < message.length) {
    const units = message[at + 1] ?? 0;
    if (units === 0) return false;
    at += units * UNIT;
  }
  return at === message.length;
}
