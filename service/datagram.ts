// Sends a datagram to a Unix socket, which Node's own sockets cannot.

import { getSystemErrorName } from "node:util";
import koffi from "koffi";
import { lastErrno, libcCall } from "#io/libc-call.ts";

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;
const MSG_DONTWAIT = 0x40;
const [SOL_SOCKET, SCM_RIGHTS] = [1, 1];

const openSocket = libcCall("int socket(int, int, int)");
const close = libcCall("int close(int)");
const sendmsg = libcCall("int64_t sendmsg(int, const void *, int)");

/**
 * Answers with the system's name of what went wrong, such as ENOENT, or undefined when the datagram is sent. Never waits: a
 * listener whose queue is full is EAGAIN. Each datagram has a socket of its own, so that a restarted listener is found again.
 */
export function sendDatagram(path: string, text: string, fd?: number): string | undefined {
  const socket = openDatagramSocket();
  const message = messageOf(unixAddress(path), Buffer.from(text, "utf8"), rightsOf(fd));
  const sent = sendmsg(socket, message, MSG_DONTWAIT);
  const fault = sent < 0 ? getSystemErrorName(-lastErrno()) : undefined;
  close(socket);
  return fault;
}

/** struct msghdr and its struct iovec on 64-bit Linux. The parts follow them, so that one buffer keeps all alive. */
function messageOf(address: Buffer, bytes: Buffer, control: Buffer): Buffer {
  const [vectorAt, controlAt] = [56, 72];
  const message = Buffer.concat([Buffer.alloc(controlAt), control, address, bytes]);
  const point = (field: number, offset: number, length: number): void => {
    message.writeBigUInt64LE(BigInt(koffi.address(message)) + BigInt(offset), field);
    message.writeUInt32LE(length, field + 8);
  };
  point(0, controlAt + control.length, address.length);
  point(16, vectorAt, 1);
  point(32, controlAt, control.length);
  point(vectorAt, message.length - bytes.length, bytes.length);
  return message;
}

/** struct cmsghdr that passes the descriptor to the receiver; cmsg(3). */
function rightsOf(fd: number | undefined): Buffer {
  if (fd === undefined) return Buffer.alloc(0);
  const control = Buffer.alloc(24);
  control.writeUInt32LE(20, 0);
  control.writeInt32LE(SOL_SOCKET, 8);
  control.writeInt32LE(SCM_RIGHTS, 12);
  control.writeInt32LE(fd, 16);
  return control;
}

/** Without a descriptor left the number is negative, and what is done with it fails by EBADF. */
export const openDatagramSocket = (): number => openSocket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

/** struct sockaddr_un: a file's path ends with a zero; an abstract socket's name, written with @, begins with one (unix(7)). */
export function unixAddress(path: string): Buffer {
  const family = Buffer.alloc(2);
  family.writeUInt16LE(AF_UNIX);
  const name = path.startsWith("@") ? `\0${path.slice(1)}` : `${path}\0`;
  return Buffer.concat([family, Buffer.from(name, "utf8")]);
}
