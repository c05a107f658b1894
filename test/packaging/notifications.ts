// The end of NOTIFY_SOCKET that is systemd's (sd_notify(3)): keeps what a service says of itself.

import { chmodSync, rmSync } from "node:fs";
import { addressOf, socketCalls } from "#broker/linux/libc.ts";
import { lastErrno } from "#io/libc-call.ts";
import { openDatagramSocket, unixAddress } from "#service/datagram.ts";

const MSG_DONTWAIT = 0x40;
const MSG_CMSG_CLOEXEC = 0x40000000;
const LARGEST_MESSAGE = 4_096;
/** Node cannot wait for a datagram on a Unix socket, so somebody has to look. */
const LOOK_EVERY_MS = 1;

export type Notifications = Disposable & {
  readonly path: string;
  /** Every datagram received, in order. */
  readonly messages: string[];
  /** Every line of them, such as READY=1. */
  readonly lines: string[];
};

export function listenForNotifications(
  path: string,
  /** Returns true if it keeps the descriptor that came with the message. */
  onMessage: (message: string, fd: number | undefined) => boolean = () => false,
): Notifications {
  const messages: string[] = [];
  const socket = openDatagramSocket();
  const address = unixAddress(path);
  if (socketCalls.bind(socket, address, address.length) !== 0)
    throw new Error(`cannot listen on ${path} (errno ${lastErrno()})`);
  if (!path.startsWith("@")) chmodSync(path, 0o666);
  const timer = setInterval(() => {
    for (;;) {
      const { message, fd } = receive(socket) ?? {};
      if (message === undefined) return;
      messages.push(message);
      if (!onMessage(message, fd) && fd !== undefined) socketCalls.close(fd);
    }
  }, LOOK_EVERY_MS);
  return {
    path,
    messages,
    get lines() {
      return messages.flatMap((message) => message.split("\n"));
    },
    [Symbol.dispose]() {
      clearInterval(timer);
      socketCalls.close(socket);
      rmSync(path, { force: true });
    },
  };
}

const bytes = Buffer.alloc(LARGEST_MESSAGE);
/** struct cmsghdr with one descriptor, struct iovec and struct mmsghdr. */
const [control, vector, header] = [Buffer.alloc(24), Buffer.alloc(16), Buffer.alloc(64)];

function receive(socket: number) {
  const point = (into: Buffer, at: number, target: Buffer, length = target.length) => {
    into.writeBigUInt64LE(addressOf(target), at);
    into.writeBigUInt64LE(BigInt(length), at + 8);
  };
  point(vector, 0, bytes);
  point(header, 16, vector, 1);
  point(header, 32, control);
  if (socketCalls.recvmmsg(socket, header, 1, MSG_DONTWAIT | MSG_CMSG_CLOEXEC, null) < 1)
    return undefined;
  return {
    message: bytes.toString("utf8", 0, header.readUInt32LE(56)),
    fd: header.readUInt32LE(40) > 0 ? control.readInt32LE(16) : undefined,
  };
}
