// Every line of the audit log stays JSON after a crash and after a full disk.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openAuditFile } from "#serve/access/audit-file.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

test("a partly written line is removed, and lost lines are counted", async () => {
  await using undo = new AsyncDisposableStack();
  const { path: disk } = undo.use(await temporaryFolder());
  await run(["mount", "-t", "tmpfs", "-o", "size=4k", "tmpfs", disk]);
  undo.defer(async () => void (await run(["umount", disk])));
  const path = join(disk, "audit.jsonl");
  await writeFile(path, '{"n":1}\n{"cut by a cra');
  const full = Promise.withResolvers();
  const file = undo.use(openAuditFile(path, full.resolve));
  file.write(JSON.stringify({ long: "x".repeat(100_000) }));
  await full.promise;
  expect(await readFile(path, "utf8")).toBe('{"n":1}\n');
  file.write('{"n":2}');
  await expect
    .poll(() => readFile(path, "utf8"))
    .toBe('{"n":1}\n{"event":"audit.lost","lines":1}\n{"n":2}\n');
});
