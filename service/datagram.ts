// Sends a datagram to a Unix socket, which Node's own sockets cannot.

import { getSystemErrorName } from "node:util";
import koffi from "koffi";

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;
const MSG_DONTWAIT = 0x40;

const libc = koffi.load("libc.so.6");
const openSocket = libc.func("int socket(int, int, int)") as (
  ...of: [family: number, type: number, protocol: number]
) => number;
const close = libc.func("int close(int)") as (fd: number) => number;
const sendto = libc.func(
  "int64_t sendto(int, const void *, size_t, int, const void *, uint32_t)",
) as (
  ...of: [fd: number, bytes: Buffer, size: number, flags: number, to: Buffer, toSize: number]
) => number;

/**
 * Answers with the system's name of what went wrong, such as ENOENT, or undefined when the datagram is sent. Never waits: a
 * listener whose queue is full is EAGAIN. Each datagram has a socket of its own, so that a restarted listener is found again.
 */
export function sendDatagram(path: string, text: string): string | undefined {
  const socket = openDatagramSocket();
  const bytes = Buffer.from(text, "utf8");
  const address = unixAddress(path);
  const sent = sendto(socket, bytes, bytes.length, MSG_DONTWAIT, address, address.length);
  const fault = sent < 0 ? getSystemErrorName(-koffi.errno()) : undefined;
  close(socket);
  return fault;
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
