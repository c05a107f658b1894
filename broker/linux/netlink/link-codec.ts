// Links and their addresses as rtnetlink messages (rtnetlink(7): ifinfomsg, ifaddrmsg).

import {
  type Ip,
  type Mac,
  ipFamily,
  ipv4ToUint,
  macFromBytes,
  macToBytes,
} from "#core/address/address.ts";
import { AF_BRIDGE } from "#broker/linux/libc.ts";
import type { PortLink } from "#broker/node/port-kernel.ts";
import type { LinkSetting, NodeAddress, NodeLink } from "#broker/node/machine.ts";
import {
  type NetlinkRequest,
  type Message,
  attribute,
  attributeEnd,
  attributeStarts,
  flag,
  messageType,
  nested,
  readAttributes,
  readText,
  text,
  uint32,
} from "./netlink-codec.ts";
import { ROUTE_PROTOCOL, addressFamily, ipBytes, readIp } from "./route-codec.ts";

const LINK_BYTES = 16;
const ADDRESS_BYTES = 8;
const IFF_UP = 1;
/** IFLA_*, IFLA_INFO_* and IFLA_BRPORT_* of if_link.h. */
export const link = {
  mac: 1,
  name: 3,
  mtu: 4,
  peer: 5,
  master: 10,
  portInfo: 12,
  info: 18,
  alias: 20,
  filter: 29,
  carrier: 33,
  peerNamespace: 37,
  targetNamespace: 46,
  carrierRises: 47,
} as const;
const info = { kind: 1, masterKind: 4, port: 5 } as const;
const brport = { hairpin: 4, learning: 8, isolated: 33 } as const;
/** RTEXT_FILTER_SKIP_STATS. */
const NO_STATISTICS = attribute(link.filter, uint32(8));
/** IFA_* of if_addr.h; `protocol` exists since Linux 5.18 and is ignored by older kernels. */
const address = { address: 1, local: 2, broadcast: 4, flags: 8, protocol: 11 } as const;
/** An IPv6 gateway address is usable at once: IFA_F_NODAD. */
const NO_DUPLICATE_DETECTION = 0x02;
/** IFA_F_PERMANENT: given by somebody, not learned from an advertisement. */
const PERMANENT = 0x80;
/** IFA_F_DEPRECATED: never chosen as a source. */
const DEPRECATED = 0x20;

export type LinkEntry = Omit<NodeLink, "addresses">;
export interface AddressEntry extends Required<NodeAddress> {
  readonly link: number;
  readonly deprecated?: true;
}

/** The body of a request for one link, or with index 0 for all. */
export const linkQuestion = (index: number): Buffer =>
  Buffer.concat([linkHeader(index, 0), NO_STATISTICS]);
export const everyLink = (): Buffer => linkQuestion(0);
export const everyAddress = (): Buffer => Buffer.alloc(ADDRESS_BYTES);

export function readLink({ type, body }: Message): (LinkEntry & PortLink) | undefined {
  if (type !== messageType.newLink || body.length < LINK_BYTES) return undefined;
  // A link has more than a hundred attributes, and an ACK may wait for it. Only the wanted ones are read.
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  const nestedAt = (at: number | undefined): number[] =>
    at === undefined ? [] : attributeStarts(body, at, attributeEnd(body, at));
  // The kernel ends each text with one zero.
  const textAt = (at: number | undefined): string =>
    at === undefined ? "" : body.toString("utf8", at, attributeEnd(body, at) - 1);
  const number = (at: number | undefined) => (at === undefined ? at : view.getInt32(at, true));
  const isSet = (at: number | undefined): boolean => at !== undefined && body[at] === 1;
  const own = attributeStarts(body, LINK_BYTES, body.length);
  const details = nestedAt(own[link.info]);
  const isPort = textAt(details[info.masterKind]) === "bridge";
  const port = isPort ? nestedAt(details[info.port]) : [];
  const kind = textAt(details[info.kind]);
  const macAt = own[link.mac];
  const hasMac = macAt !== undefined && attributeEnd(body, macAt) === macAt + 6;
  const master = number(own[link.master]);
  const up = (view.getUint32(8, true) & IFF_UP) !== 0;
  return {
    index: view.getInt32(4, true),
    name: textAt(own[link.name]),
    kind,
    up,
    mtu: number(own[link.mtu]) ?? 0,
    alias: textAt(own[link.alias]),
    mac: hasMac ? macFromBytes(body, macAt) : undefined,
    master,
    bridge: isPort ? master : undefined,
    // A tap that is down keeps its carrier flag, and the kernel does not report when its VM ends.
    carrier: up && isSet(own[link.carrier]),
    epoch: number(own[link.carrierRises]) ?? 0,
    isolated: isSet(port[brport.isolated]),
    hairpin: isSet(port[brport.hairpin]),
    learning: isSet(port[brport.learning]),
    // The index is 0 while the pair is being deleted.
    peerIndex: (kind === "veth" && number(own[link.peer])) || undefined,
    peerNamespace: number(own[link.peerNamespace]),
  };
}

/** The link's kind alone, such as `tun`. */
export function readKind({ body }: Message): string {
  const details = readAttributes(body, LINK_BYTES).get(link.info);
  return readText(details && readAttributes(details, 0).get(info.kind));
}

export function readAddress(message: Message): AddressEntry | undefined {
  const { body } = message;
  if (message.type !== messageType.newAddress || body.length < ADDRESS_BYTES) return undefined;
  const attributes = readAttributes(body, ADDRESS_BYTES);
  const ip = readIp(attributes.get(address.local) ?? attributes.get(address.address));
  if (ip === undefined) return undefined;
  return {
    link: body.readUInt32LE(4),
    ip,
    length: body.readUInt8(1),
    global: body.readUInt8(3) === 0,
    ours: attributes.get(address.protocol)?.readUInt8(0) === ROUTE_PROTOCOL,
    learned: (body.readUInt8(2) & PERMANENT) === 0,
    ...((body.readUInt8(2) & DEPRECATED) === 0 ? {} : { deprecated: true }),
  };
}

export const createBridge = (name: string, mac: Mac): NetlinkRequest => ({
  type: messageType.newLink,
  flags: flag.create | flag.exclusive,
  body: Buffer.concat([
    linkHeader(0, 0),
    attribute(link.name, text(name)),
    attribute(link.mac, macToBytes(mac)),
    nested(link.info, attribute(info.kind, text("bridge"))),
  ]),
  what: `make the bridge ${name}`,
});

export const deleteLink = (name: string, index: number): NetlinkRequest => ({
  type: messageType.deleteLink,
  flags: 0,
  body: linkHeader(index, 0),
  what: `delete the link ${name}`,
});

export function setLink(name: string, index: number, setting: LinkSetting): NetlinkRequest {
  const parts = [linkHeader(index, 0, setting.up)];
  if (setting.mtu !== undefined) parts.push(attribute(link.mtu, uint32(setting.mtu)));
  if (setting.mac !== undefined) parts.push(attribute(link.mac, macToBytes(setting.mac)));
  return {
    type: messageType.newLink,
    flags: 0,
    body: Buffer.concat(parts),
    what: `set the link ${name}`,
  };
}

/** By name, so that it can follow the bridge's making in the same datagram: a bridge of ours is never without its mark. */
export const setAlias = (name: string, alias: string): NetlinkRequest => ({
  type: messageType.newLink,
  flags: 0,
  body: Buffer.concat([
    linkHeader(0, 0),
    attribute(link.name, text(name)),
    attribute(link.alias, Buffer.from(alias)),
  ]),
  what: `mark the bridge ${name}`,
});

export const setPortFlags = (
  index: number,
  { isolated, hairpin }: { readonly isolated: boolean; readonly hairpin: boolean },
): NetlinkRequest => ({
  type: messageType.setLink,
  flags: 0,
  body: Buffer.concat([
    linkHeader(index, AF_BRIDGE),
    nested(
      link.portInfo,
      attribute(brport.isolated, Buffer.of(Number(isolated))),
      attribute(brport.hairpin, Buffer.of(Number(hairpin))),
    ),
  ]),
  what: `set the flags of the bridge port with index ${index}`,
});

export function changeAddress(
  op: "add" | "delete",
  index: number,
  ip: Ip,
  length: number,
): NetlinkRequest {
  const header = Buffer.alloc(ADDRESS_BYTES);
  header.writeUInt8(addressFamily(ip), 0);
  header.writeUInt8(length, 1);
  header.writeUInt32LE(index, 4);
  const parts = [
    header,
    attribute(address.local, ipBytes(ip)),
    attribute(address.address, ipBytes(ip)),
  ];
  if (op === "add") {
    parts.push(attribute(address.protocol, Buffer.from([ROUTE_PROTOCOL])));
    if (ipFamily(ip) === 6) parts.push(attribute(address.flags, uint32(NO_DUPLICATE_DETECTION)));
    else if (length < 31) parts.push(attribute(address.broadcast, broadcastOf(ip, length)));
  }
  return {
    type: op === "add" ? messageType.newAddress : messageType.deleteAddress,
    flags: op === "add" ? flag.create | flag.replace : 0,
    body: Buffer.concat(parts),
    what: `${op} the address ${ip}/${length}`,
  };
}

const broadcastOf = (ip: Ip, length: number): Buffer =>
  uint32(ipv4ToUint(ip) | (0xffff_ffff >>> length)).swap32();

function linkHeader(index: number, family: number, up?: boolean): Buffer {
  const header = Buffer.alloc(LINK_BYTES);
  header.writeUInt8(family, 0);
  header.writeInt32LE(index, 4);
  if (up !== undefined) {
    header.writeUInt32LE(up ? IFF_UP : 0, 8);
    header.writeUInt32LE(IFF_UP, 12);
  }
  return header;
}
