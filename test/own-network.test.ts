// Unit tests run without the machine's network. test/system/own-network.test.ts runs this file on a machine that has one.

import { readFile, readdir, readlink } from "node:fs/promises";
import { expect, test } from "vitest";

test("no thread has a route or a link of the machine", async () => {
  // Asynchronous reads use the thread pool, as name resolution does.
  const routes = await readFile("/proc/thread-self/net/route", "utf8");
  expect(routes.trim().split("\n").slice(1)).toEqual([]);
  if (process.getuid?.() === 0) expect(await readdir("/sys/class/net")).not.toContain("eth0");
});

test("package managers can still find the machine's network", async () => {
  const machine = await readlink(process.env["TEST_MACHINE_NETWORK"] ?? "");
  expect(machine).toMatch(/^net:/);
  expect(machine).not.toBe(await readlink("/proc/thread-self/ns/net"));
});
