// The calls into libc that Node has no function for, and their constants.

import koffi from "koffi";
import { libcCall as call } from "#io/libc-call.ts";

/** Of linux/socket.h, linux/net.h and asm-generic/fcntl.h. */
export const [AF_UNIX, AF_INET, AF_BRIDGE, AF_INET6, AF_NETLINK, AF_PACKET] = [1, 2, 7, 10, 16, 17];
export const [SOCK_STREAM, SOCK_DGRAM, SOCK_RAW] = [1, 2, 3];
export const [CLOEXEC, NONBLOCK] = [0o2000000, 0o4000];
export const [SOL_SOCKET, SOL_PACKET, SOL_NETLINK] = [1, 263, 270];

/** Level and name of each socket option. */
export const socketOptions = {
  broadcast: [SOL_SOCKET, 6],
  receiveBuffer: [SOL_SOCKET, 8],
  noChecksum: [SOL_SOCKET, 11],
  peerCredentials: [SOL_SOCKET, 17],
  receiveTimeout: [SOL_SOCKET, 20],
  sendTimeout: [SOL_SOCKET, 21],
  bindToDevice: [SOL_SOCKET, 25],
  attachFilter: [SOL_SOCKET, 26],
  sendBufferForce: [SOL_SOCKET, 32],
  receiveBufferForce: [SOL_SOCKET, 33],
  packetStatistics: [SOL_PACKET, 6],
  ignoreOutgoing: [SOL_PACKET, 23],
  listenToAllNamespaces: [SOL_NETLINK, 8],
  strictRequests: [SOL_NETLINK, 12],
} as const;
export type SocketOption = keyof typeof socketOptions;

/** A negative result is followed by `lastErrno`. */
export const socketCalls = {
  socket: call("int socket(int family, int type, int protocol)"),
  bind: call("int bind(int fd, const void *address, uint32_t size)"),
  listen: call("int listen(int fd, int backlog)"),
  getsockname: call("int getsockname(int fd, void *address, void *size)"),
  connect: call("int connect(int fd, const void *address, uint32_t size)"),
  setsockopt: call("int setsockopt(int fd, int level, int name, const void *value, uint32_t size)"),
  getsockopt: call("int getsockopt(int fd, int level, int name, void *value, void *size)"),
  recv: call("int64_t recv(int fd, void *into, size_t length, int flags)"),
  recvfrom: call(
    "int64_t recvfrom(int fd, void *into, size_t length, int flags, void *from, void *size)",
  ),
  recvmmsg: call("int recvmmsg(int fd, void *messages, uint32_t count, int flags, void *timeout)"),
  send: call("int64_t send(int fd, const void *bytes, size_t length, int flags)"),
  sendto: call(
    "int64_t sendto(int fd, void *bytes, size_t length, int flags, void *to, uint32_t size)",
  ),
  sendmmsg: call("int sendmmsg(int fd, void *messages, uint32_t count, int flags)"),
  ioctl: call("int ioctl(int fd, unsigned long request, void *value)"),
  fcntl: call("int fcntl(int fd, int command, long value)"),
  close: call("int close(int fd)"),
};
export const memfdCreate = call("int memfd_create(const char *name, unsigned int flags)");
const nameToIndex = call("unsigned int if_nametoindex(const char *name)");
const mallocTrim = call("int malloc_trim(size_t left)");

/** Gives the pages back to the system that malloc(3) keeps for later. */
export const trimHeap = (): void => void mallocTrim(0);

/** Index of a network interface in this namespace; `undefined` when there is none of that name. */
export const interfaceIndex = (name: string): number | undefined => nameToIndex(name) || undefined;

/** The buffer's address, for structures that point at one another. The buffer must outlive the call. */
export const addressOf = (buffer: Buffer): bigint => BigInt(koffi.address(buffer));

export function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32LE(value);
  return bytes;
}

/** Negative if the kernel refuses. */
export const trySetOption = (fd: number, option: SocketOption, value: Buffer): number =>
  socketCalls.setsockopt(fd, ...socketOptions[option], value, value.length);

/** Fills `value`. Negative if the kernel refuses. */
export const tryGetOption = (fd: number, option: SocketOption, value: Buffer): number =>
  socketCalls.getsockopt(fd, ...socketOptions[option], value, int32(value.length));

/** Lets the socket receive what the program, an array of `struct sock_filter`, accepts. Negative if the kernel refuses. */
export function tryAttachFilter(fd: number, program: Uint8Array): number {
  // struct sock_fprog. The program follows it, so that one buffer keeps both alive.
  const described = Buffer.concat([Buffer.alloc(16), program]);
  described.writeUInt16LE(program.length / 8, 0);
  described.writeBigUInt64LE(addressOf(described) + 16n, 8);
  return trySetOption(fd, "attachFilter", described.subarray(0, 16));
}
