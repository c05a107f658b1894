// Host routes and permanent neighbours as rtnetlink messages (rtnetlink(7): rtmsg, ndmsg).

import {
  type Ip,
  type Mac,
  ipFamily,
  ipFromNumber,
  ipToNumber,
  ipv4FromUint,
  ipv4ToUint,
  macFromBytes,
  writeMac,
} from "#core/address/address.ts";
import { AF_INET, AF_INET6 } from "#broker/linux/libc.ts";
import {
  type NetlinkRequest,
  type Message,
  attribute,
  flag,
  messageType,
  readAttributes,
} from "./netlink-codec.ts";

/**
 * Marks routes (rtm_protocol) and addresses (IFA_PROTO) as ours. 204 is free in the kernel's rtnetlink.h and iproute2's
 * rt_protos, and outside the numbers that routing daemons took (below 19, 42, and 186 to 198).
 */
export const ROUTE_PROTOCOL = 0xcc;

export const MAIN_TABLE = 254;
export const LOCAL_TABLE = 255;
/** struct rtmsg, struct ndmsg and struct fib_rule_hdr all have this size. */
export const FIXED_BYTES = 12;
/** RT_SCOPE_*, RTN_* and RTA_* of rtnetlink.h. Deleting with the scope `nowhere` matches any. */
export const scope = { universe: 0, link: 253, nowhere: 255 } as const;
export const routeType = { unicast: 1, local: 2, throw: 9 } as const;
export const rta = {
  destination: 1,
  source: 2,
  inputLink: 3,
  link: 4,
  gateway: 5,
  metric: 6,
  multipath: 9,
  table: 15,
} as const;
/** NDA_* of neighbour.h. `times` begins with the clock ticks since the last confirmation. */
export const nda = { address: 1, mac: 2, times: 3, master: 9, protocol: 12 } as const;
/** RTPROT_KERNEL. */
const KERNEL = 2;
const MATCHED_ENTRY = 0x2000;
const TICK_MS = 10;
const NEIGHBOUR_USE = 0x01;

/** States of a neighbour entry (include/uapi/linux/neighbour.h). */
export const neighbourState = {
  reachable: 0x02,
  stale: 0x04,
  delay: 0x08,
  probe: 0x10,
  permanent: 0x80,
} as const;

export interface RouteEntry {
  readonly ip: Ip;
  readonly length: number;
  readonly protocol: number;
  readonly table: number;
  /** 0 where the route leads to no interface, or to several. */
  readonly link: number;
}
export interface NeighbourEntry {
  readonly ip: Ip;
  readonly link: number;
  readonly state: number;
  readonly mac?: Mac;
  readonly protocol?: number;
  /** Milliseconds since the neighbour was last known to be there. */
  readonly age?: number;
}

export const addRoute = (ip: Ip, link: number): NetlinkRequest => ({
  type: messageType.newRoute,
  flags: flag.create | flag.replace,
  body: routeBody(ip, link),
  what: `add the route to ${ip}`,
});

export const deleteRoute = (ip: Ip, link: number): NetlinkRequest => ({
  type: messageType.deleteRoute,
  flags: 0,
  body: routeBody(ip, link),
  what: `delete the route to ${ip}`,
});

export const addNeighbour = (ip: Ip, mac: Mac, link: number): NetlinkRequest => ({
  type: messageType.newNeighbour,
  flags: flag.create | flag.replace,
  body: neighbourBody(ip, link, mac),
  what: `add the neighbour ${ip} at ${mac}`,
});

export const deleteNeighbour = (ip: Ip, link: number): NetlinkRequest => ({
  type: messageType.deleteNeighbour,
  flags: 0,
  body: neighbourBody(ip, link),
  what: `delete the neighbour ${ip}`,
});

/** The neighbour that stands there is no longer permanent, and counts as one that has just answered. */
export function loosenNeighbour(ip: Ip, mac: Mac, link: number): NetlinkRequest {
  const body = neighbourBody(ip, link, mac);
  body.writeUInt16LE(neighbourState.reachable, 8);
  return { ...addNeighbour(ip, mac, link), flags: flag.replace, body };
}

/**
 * Makes the kernel ask the neighbour whether it is there: one that is known with a unicast probe (NUD_PROBE), any other as a
 * packet to it would (NTF_USE).
 */
export function askNeighbour(ip: Ip, link: number, known: boolean): NetlinkRequest {
  const body = neighbourBody(ip, link);
  body.writeUInt16LE(known ? neighbourState.probe : 0, 8);
  body.writeUInt8(known ? 0 : NEIGHBOUR_USE, 10);
  const flags = known ? flag.replace : flag.create;
  return { type: messageType.newNeighbour, flags, body, what: `ask for the neighbour ${ip}` };
}

/** What the kernel passes over (NLMSG_NOOP): keeps the place of a request that is not needed. */
export const nothing: NetlinkRequest = {
  type: messageType.nothing,
  flags: 0,
  body: Buffer.alloc(0),
  what: "do nothing",
};

/** Body of a request for a whole table, of one family or of all (0). */
export const familyOnly = (family: number): Buffer => Buffer.alloc(FIXED_BYTES).fill(family, 0, 1);
export const everyRoute = (): Buffer => familyOnly(0);
export const everyNeighbour = (): Buffer => familyOnly(0);

/** Asks for the entry that a packet to the address would use, as it stands in the table (RTM_F_FIB_MATCH). */
export function routeTowards(ip: Ip): Buffer {
  const header = familyOnly(addressFamily(ip));
  header.writeUInt8(ipFamily(ip) === 4 ? 32 : 128, 1);
  header.writeUInt32LE(MATCHED_ENTRY, 8);
  return Buffer.concat([header, attribute(rta.destination, ipBytes(ip))]);
}

export function readRoute(message: Message): RouteEntry | undefined {
  const { body } = message;
  if (message.type !== messageType.newRoute || body.length < FIXED_BYTES) return undefined;
  const attributes = readAttributes(body, FIXED_BYTES);
  const destination = attributes.get(rta.destination);
  const ip = body[5] === KERNEL && isLinkScoped(destination) ? undefined : readIp(destination);
  if (ip === undefined) return undefined;
  const table = attributes.get(rta.table)?.readUInt32LE(0) ?? body.readUInt8(4);
  return {
    ip,
    length: body.readUInt8(1),
    protocol: body.readUInt8(5),
    table,
    link: attributes.get(rta.link)?.readUInt32LE(0) ?? 0,
  };
}

export function readNeighbour(message: Message): NeighbourEntry | undefined {
  const { body } = message;
  if (message.type !== messageType.newNeighbour || body.length < FIXED_BYTES) return undefined;
  const attributes = readAttributes(body, FIXED_BYTES);
  const address = attributes.get(nda.address);
  // Each tap has entries for IPv6 multicast groups, which no lease can have.
  const ip = address?.length === 16 && address[0] === 0xff ? undefined : readIp(address);
  if (ip === undefined) return undefined;
  const mac = attributes.get(nda.mac);
  const protocol = attributes.get(nda.protocol)?.readUInt8(0);
  const ticks = attributes.get(nda.times)?.readUInt32LE(0);
  return {
    ip,
    link: body.readInt32LE(4),
    state: body.readUInt16LE(8),
    ...(mac?.length === 6 ? { mac: macFromBytes(mac) } : {}),
    ...(protocol === undefined ? {} : { protocol }),
    ...(ticks === undefined ? {} : { age: ticks * TICK_MS }),
  };
}

/** IPv6 link-local or multicast. The kernel adds several such routes for each tap. */
export const isLinkScoped = (address: Buffer | undefined): boolean =>
  address?.length === 16 && (address[0] === 0xff || address.readUInt16BE(0) >> 6 === 0xfe80 >> 6);

export const isHostRoute = (route: RouteEntry, link: number): boolean =>
  route.protocol === ROUTE_PROTOCOL &&
  route.link === link &&
  route.table === MAIN_TABLE &&
  route.length === (ipFamily(route.ip) === 4 ? 32 : 128);

export function ipBytes(ip: Ip): Buffer {
  if (ipFamily(ip) === 6) return Buffer.from(ipToNumber(ip).toString(16).padStart(32, "0"), "hex");
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(ipv4ToUint(ip));
  return bytes;
}

export function readIp(bytes: Buffer | undefined): Ip | undefined {
  if (bytes?.length !== 4 && bytes?.length !== 16) return undefined;
  if (bytes.length === 4) return ipv4FromUint(bytes.readUInt32BE(0));
  return ipFromNumber(6, BigInt(`0x${bytes.toString("hex")}`));
}

export const addressFamily = (ip: Ip): number => (ipFamily(ip) === 4 ? AF_INET : AF_INET6);

export function routeBody(ip: Ip, link: number): Buffer {
  const four = ipFamily(ip) === 4;
  const body = bodyWith(ip, rta.destination, 8);
  body[1] = four ? 32 : 128;
  body[4] = MAIN_TABLE;
  body[5] = ROUTE_PROTOCOL;
  body[6] = four ? scope.link : scope.universe;
  body[7] = routeType.unicast;
  body.writeUInt32LE(link, beginAttribute(body, body.length - 8, rta.link, 4));
  return body;
}

export function neighbourBody(ip: Ip, link: number, mac?: Mac): Buffer {
  const body = bodyWith(ip, nda.address, mac === undefined ? 0 : 20);
  body.writeInt32LE(link, 4);
  body[8] = neighbourState.permanent;
  if (mac === undefined) return body;
  writeMac(body, beginAttribute(body, body.length - 20, nda.mac, 6), mac);
  body[beginAttribute(body, body.length - 8, nda.protocol, 1)] = ROUTE_PROTOCOL;
  return body;
}

/** One buffer for a route's or neighbour's header (equally long), its address and `more` bytes. Every lease needs two. */
function bodyWith(ip: Ip, type: number, more: number): Buffer {
  const address = ipBytes(ip);
  const body = Buffer.alloc(FIXED_BYTES + 4 + address.length + more);
  body[0] = address.length === 4 ? AF_INET : AF_INET6;
  body.set(address, beginAttribute(body, FIXED_BYTES, type, address.length));
  return body;
}

/** Writes the header of a short attribute, and returns the offset of its value. */
function beginAttribute(body: Buffer, at: number, type: number, bytes: number): number {
  body[at] = 4 + bytes;
  body[at + 2] = type;
  return at + 4;
}
