// What the programs that the broker starts depend on: the kind of their standard input, and the language of their messages.

import { readdirSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { runCommand } from "#broker/linux/command.ts";

test("standard input is a regular file, because nft 1.0.9 refuses a socket", async () => {
  const input = "add table bridge é\n".repeat(100_000);
  // Some versions read the descriptor, and others open it again by name.
  for (const reader of ["cat", "cat /dev/stdin"])
    expect(await runCommand("sh", ["-c", `test -f /dev/stdin && ${reader}`], input)).toBe(input);
});

test("no descriptor stays open, even when the program is missing", async () => {
  await runCommand("cat", [], "text");
  const before = readdirSync("/proc/self/fd").length;
  for (let round = 0; round < 20; round += 1)
    await expect(runCommand("/nonexistent", [], "text")).rejects.toThrow("ENOENT");
  await expect.poll(() => readdirSync("/proc/self/fd").length).toBeLessThanOrEqual(before);
});

test("messages are in English, because the broker parses some of them", async () => {
  vi.stubEnv("LC_ALL", "de_DE.UTF-8");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await runCommand("sh", ["-c", "echo $LC_ALL"])).toBe("C\n");
});
