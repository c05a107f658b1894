// The runtime makes its own system calls at any time. They must not change the error of our last call.

import { existsSync } from "node:fs";
import { constants } from "node:os";
import { expect, it, vi } from "vitest";
import { socketCalls } from "#broker/linux/libc.ts";
import { NetlinkCalls, protocol } from "#broker/linux/netlink/netlink-calls.ts";
import { lastErrno } from "#io/libc-call.ts";

const failWithEnoent = () => existsSync("/proc/no-such-file");

it("an error number outlasts a failed call of the runtime", () => {
  socketCalls.close(-1);
  failWithEnoent();
  expect(lastErrno()).toBe(constants.errno.EBADF);
});

it("an empty netlink socket is no failure, although a call of the runtime fails after recv", () => {
  const { recv } = socketCalls;
  using socket = new NetlinkCalls(protocol.route);
  using _ = vi.spyOn(socketCalls, "recv").mockImplementation((...values) => {
    const length = recv(...values);
    failWithEnoent();
    return length;
  });
  expect(socket.read()).toBe("none");
});
