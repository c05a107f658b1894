// What node set-up remembers for teardown: a spoilt file costs what was in it, not the service.

import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openNodeMemory } from "#broker/linux/node-memory.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

test("a file that is damaged is told, and written anew", async () => {
  await using folder = await temporaryFolder();
  const path = join(folder.path, "node.json");
  writeFileSync(path, "{");
  const told: string[] = [];
  const open = () => openNodeMemory(path, "boot", { warn: (_about, text) => void told.push(text) });
  const memory = open();
  expect(memory.load()).toEqual({ bootId: "boot", sysctls: {} });
  expect(told).toEqual([expect.stringContaining(path)]);
  const next = { bootId: "boot", sysctls: { "net/ipv4/ip_forward": "0" } };
  memory.save(next);
  expect(open().load()).toEqual(next);
  expect(told).toHaveLength(1);
});

test("a write that the disk takes only in part fails, and the old file stays", async () => {
  await using folder = await temporaryFolder();
  const path = join(folder.path, "node.json");
  const before = { bootId: "boot", sysctls: { "net/ipv4/ip_forward": "0" } };
  openNodeMemory(path, "boot").save(before);
  const script = `import { openNodeMemory } from "#broker/linux/node-memory.ts";
    openNodeMemory(process.argv[1], "boot").save({ bootId: "boot", sysctls: { "net/other": "1" } });`;
  const node = [process.execPath, "--input-type=module", "--eval", script, path];
  const { stderr } = spawnSync("prlimit", ["--fsize=16", ...node], {
    cwd: import.meta.dirname,
    env: { PATH: process.env["PATH"] },
    encoding: "utf8",
  });
  expect(stderr).toContain(`cannot write ${path}`);
  expect(openNodeMemory(path, "boot").load()).toEqual(before);
});
