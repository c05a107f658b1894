// A port of this namespace's loopback that is a test's own: nobody else is given it, also while the server that has it is down.

import { socketCalls } from "#broker/linux/libc.ts";
import { lastErrno } from "#io/libc-call.ts";

const AF_INET = 2;
const SOCK_STREAM = 1;
const SOCK_CLOEXEC = 0o2000000;
const SOL_SOCKET = 1;
const SO_REUSEADDR = 2;
const LOOPBACK = [127, 0, 0, 1];
const ADDRESS_SIZE = 16;

export interface ReservedPort extends Disposable {
  readonly port: number;
}

/** By a socket that is bound and never listens: one that listens with SO_REUSEADDR, as servers do, is let in beside it. */
export function reservePort(): ReservedPort {
  const socket = socketCalls.socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const address = Buffer.alloc(ADDRESS_SIZE);
  address.writeUInt16LE(AF_INET);
  address.set(LOOPBACK, 4);
  const isBound =
    socketCalls.setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, int32(1), 4) === 0 &&
    socketCalls.bind(socket, address, address.length) === 0 &&
    socketCalls.getsockname(socket, address, int32(address.length)) === 0;
  if (!isBound) throw new Error(`no port is to be had (errno ${lastErrno()})`);
  return {
    port: address.readUInt16BE(2),
    [Symbol.dispose]: () => void socketCalls.close(socket),
  };
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32LE(value);
  return bytes;
}
