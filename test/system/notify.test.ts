// sd_notify against a real datagram socket.

import { join } from "node:path";
import { expect, test } from "vitest";
import { openDatagramSocket, sendDatagram, unixAddress } from "#service/datagram.ts";
import { socketCalls } from "#broker/linux/libc.ts";
import { createNotifier } from "#service/systemd.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { listenForNotifications } from "#test/packaging/notifications.ts";

/** net.unix.max_dgram_qlen is 10 or 512. */
const MORE_THAN_A_QUEUE = 2_000;

test.each([
  ["a file's", (folder: string) => join(folder, "notify")],
  ["an abstract", (folder: string) => `@${folder}`],
])("ready, status, stopping, on %s socket", async (_kind, pathIn) => {
  await using folder = await temporaryFolder();
  using systemd = listenForNotifications(pathIn(folder.path));
  const notifier = createNotifier({
    sendDatagram,
    socket: systemd.path,
    onError: (message) => expect.unreachable(message),
  });
  notifier.ready("serving 10.88.100.0/24");
  notifier.status("two\nlines");
  notifier.stopping();
  await expect
    .poll(() => systemd.messages)
    .toEqual([
      "READY=1\nSTATUS=serving 10.88.100.0/24",
      "STATUS=two lines",
      "STOPPING=1\nSTATUS=stopping",
    ]);
  notifier.close();
});

test("the watchdog is fed while healthy, and not otherwise", async () => {
  await using folder = await temporaryFolder();
  using systemd = listenForNotifications(join(folder.path, "notify"));
  let healthy = true;
  let asked = 0;
  const notifier = createNotifier({
    sendDatagram,
    socket: systemd.path,
    watchdogMicroseconds: 20_000,
    onError: (message) => expect.unreachable(message),
  });
  notifier.startWatchdog(() => {
    asked++;
    return healthy;
  });
  await expect.poll(() => systemd.messages.length).toBeGreaterThan(2);
  expect(new Set(systemd.messages)).toEqual(new Set(["WATCHDOG=1"]));
  healthy = false;
  const [fed, before] = [systemd.messages.length, asked];
  await expect.poll(() => asked).toBeGreaterThan(before + 3);
  // One message may have been on its way when health ended.
  expect(systemd.messages.length).toBeLessThanOrEqual(fed + 1);
  notifier.close();
});

test("without systemd nothing happens", () => {
  const notifier = createNotifier({
    sendDatagram,
    onError: (message) => expect.unreachable(message),
  });
  notifier.ready("x");
  notifier.startWatchdog(() => expect.unreachable("nobody watches"));
  notifier.close();
});

test.each([
  ["a socket that is not there", "/nowhere/notify", "/nowhere/notify: ENOENT"],
  ["an abstract socket that nobody has", "@nobody/notify", "@nobody/notify: ECONNREFUSED"],
])("%s is told once, and the broker goes on", (_what, socket, text) => {
  const faults: string[] = [];
  const notifier = createNotifier({
    sendDatagram,
    socket,
    onError: (message) => faults.push(message),
  });
  notifier.ready("x");
  notifier.status("y");
  notifier.close();
  expect(faults).toEqual([expect.stringContaining(text)]);
});

test("nobody waits for a systemd that does not read", async () => {
  await using folder = await temporaryFolder();
  const path = join(folder.path, "notify");
  const socket = openDatagramSocket();
  const address = unixAddress(path);
  expect(socketCalls.bind(socket, address, address.length)).toBe(0);
  const faults: string[] = [];
  const onError = (message: string) => faults.push(message);
  const notifier = createNotifier({ sendDatagram, socket: path, onError });
  for (let message = 0; message < MORE_THAN_A_QUEUE; message++) notifier.status(`${message}`);
  notifier.close();
  socketCalls.close(socket);
  expect(faults).toEqual([`cannot notify systemd on ${path}: EAGAIN`]);
});
