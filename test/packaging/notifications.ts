// The end of NOTIFY_SOCKET that is systemd's (sd_notify(3)): keeps what a service says of itself.

import { chmodSync, rmSync } from "node:fs";
import { lastErrno, socketCalls } from "#broker/linux/libc.ts";
import { openDatagramSocket, unixAddress } from "#service/datagram.ts";

const MSG_DONTWAIT = 0x40;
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
  onMessage: (message: string) => void = () => {},
): Notifications {
  const messages: string[] = [];
  const socket = openDatagramSocket();
  const address = unixAddress(path);
  if (socketCalls.bind(socket, address, address.length) !== 0)
    throw new Error(`cannot listen on ${path} (errno ${lastErrno()})`);
  if (!path.startsWith("@")) chmodSync(path, 0o666);
  const bytes = Buffer.alloc(LARGEST_MESSAGE);
  const timer = setInterval(() => {
    for (;;) {
      const size = socketCalls.recv(socket, bytes, bytes.length, MSG_DONTWAIT);
      if (size < 0) return;
      const message = bytes.toString("utf8", 0, size);
      messages.push(message);
      onMessage(message);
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
