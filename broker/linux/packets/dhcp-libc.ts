// The socket calls that Node does not offer: options, device binding, packet sockets, many datagrams in one call.

import { getSystemErrorName } from "node:util";
import { BrokerError } from "#core/errors.ts";
import {
  AF_INET,
  AF_PACKET,
  CLOEXEC,
  NONBLOCK,
  SOCK_DGRAM,
  SOCK_RAW,
  type SocketOption,
  addressOf,
  int32,
  interfaceIndex,
  socketCalls,
  tryAttachFilter,
  tryGetOption,
  trySetOption,
} from "#broker/linux/libc.ts";
import { lastErrno } from "#io/libc-call.ts";

const MSG_DONTWAIT = 0x40;
export const ETH_P_ALL = 3;
const SIOCETHTOOL = 0x8946;
const ETHTOOL_GET_DRIVER = 3;
const DRIVER_INFO_SIZE = 196;
const NAME_SIZE = 16;
const REQUEST_SIZE = 40;

/** A non-blocking datagram socket of the family; throws when the kernel refuses. */
export function openSocket(family: "inet" | "packet"): number {
  const domain = family === "inet" ? AF_INET : AF_PACKET;
  const fd = socketCalls.socket(domain, SOCK_DGRAM | CLOEXEC | NONBLOCK, 0);
  return checked(fd, `open a ${family} socket`);
}

/** A packet socket for whole frames. It receives nothing until it is bound. */
export function openFrameSocket(): number {
  const fd = socketCalls.socket(AF_PACKET, SOCK_RAW | CLOEXEC | NONBLOCK, 0);
  if (fd >= 0) return fd;
  throw new BrokerError("system-failure", `cannot open a packet socket (errno ${lastErrno()})`, {
    hint: "run as root. The broker needs CAP_NET_RAW and AF_PACKET; check the unit's restrictions",
  });
}

export function setOption(fd: number, option: SocketOption, value: Buffer): void {
  checked(trySetOption(fd, option, value), `set ${option} on the DHCP socket`);
}

/** struct sockaddr_ll for an Ethernet link. */
export function linkAddress(link: number, protocol: number): Buffer {
  const address = Buffer.alloc(20);
  address.writeUInt16LE(AF_PACKET, 0);
  address.writeUInt16BE(protocol, 2);
  address.writeInt32LE(link, 4);
  address.writeUInt8(6, 11);
  return address;
}

/**
 * Binds a packet socket to the frames that arrive on a link. A socket for IPv4 alone would come after the IP stack, which then
 * copies every packet that it forwards. So the socket takes all protocols, and its filter must check the protocol.
 */
export function bindToArrivals(fd: number, link: number, what: string): void {
  checked(trySetOption(fd, "ignoreOutgoing", int32(1)), `set up ${what}`);
  bindSocket(fd, linkAddress(link, ETH_P_ALL), what);
}

/** Lets the socket get what the program (an array of `struct sock_filter`) lets pass. */
export function attachFilter(fd: number, program: Uint8Array): void {
  checked(tryAttachFilter(fd, program), "set attachFilter on the DHCP socket");
}

/** Packets that a packet socket was to get since this was asked last, whether or not it had room for them (packet(7)). */
export function packetsSince(fd: number): number {
  const statistics = Buffer.alloc(8);
  checked(tryGetOption(fd, "packetStatistics", statistics), "count packets");
  return statistics.readUInt32LE(0);
}

export function bindSocket(fd: number, address: Buffer, what: string): void {
  checked(socketCalls.bind(fd, address, address.length), `bind ${what}`);
}

export const closeSocket = (fd: number): void => {
  socketCalls.close(fd);
};

/** How many of the `count` messages (struct mmsghdr) the kernel took. */
export function sendMessages(fd: number, messages: Buffer, count: number): number {
  return Math.max(0, socketCalls.sendmmsg(fd, messages, count, MSG_DONTWAIT));
}

/** How many of the `count` messages (struct mmsghdr) the kernel filled without waiting. */
export function receiveMessages(fd: number, messages: Buffer, count: number): number {
  return Math.max(0, socketCalls.recvmmsg(fd, messages, count, MSG_DONTWAIT, null));
}

/** The link's index; throws `not-ready` when there is none of that name. */
export function linkIndex(name: string): number {
  const index = interfaceIndex(name);
  if (index !== undefined) return index;
  throw new BrokerError("not-ready", `there is no link ${name}`, {
    hint: "the broker creates the bridge at start; ip link lists the links",
  });
}

/** The name of the driver behind a link, for example `bridge` or `veth` (SIOCETHTOOL). */
export function linkDriver(fd: number, name: string): string {
  const answer = Buffer.alloc(DRIVER_INFO_SIZE);
  answer.writeUInt32LE(ETHTOOL_GET_DRIVER, 0);
  const request = Buffer.alloc(REQUEST_SIZE);
  request.write(name, 0, NAME_SIZE - 1, "latin1");
  request.writeBigUInt64LE(addressOf(answer), NAME_SIZE);
  checked(socketCalls.ioctl(fd, SIOCETHTOOL, request), `ask what kind of link ${name} is`);
  return answer.toString("latin1", 4, 36).replace(/\0.*$/s, "");
}

function checked(result: number, what: string): number {
  if (result >= 0) return result;
  const name = getSystemErrorName(-lastErrno());
  if (name === "EPERM" || name === "EACCES")
    throw new BrokerError("permission-denied", `no permission to ${what} (${name})`, {
      hint: "run as root, or with CAP_NET_ADMIN, CAP_NET_RAW and CAP_NET_BIND_SERVICE",
    });
  if (name === "EADDRINUSE")
    throw new BrokerError("system-failure", `cannot ${what}: another DHCP server holds it`, {
      hint: "ss -lunp 'sport = :67' names it; stop it or keep it off this bridge",
    });
  throw new BrokerError("system-failure", `cannot ${what}: ${name}`);
}
