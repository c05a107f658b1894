// Files that somebody else may have put there: whatever is there, it is read within the limit or refused, and nothing waits.

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { readBounded, readBoundedSync } from "#state/read-bounded.ts";
import { savedForms } from "#test/kit/saved-forms.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const LIMIT = 100;

describe.each([
  ["while others wait", readBounded],
  ["before anybody waits", async (...call: [string, number]) => readBoundedSync(...call)],
])("%s", (_name, read) => {
  test("a file of at most so many bytes is read; there may be none", async () => {
    await using folder = await temporaryFolder();
    const path = join(folder.path, "resolv.conf");
    expect(await read(path, LIMIT)).toBeUndefined();
    writeFileSync(path, "nameserver 192.0.2.1\n");
    expect(await read(path, LIMIT)).toBe("nameserver 192.0.2.1\n");
    writeFileSync(path, "é".repeat(LIMIT / 2));
    expect(await read(path, LIMIT)).toBe("é".repeat(LIMIT / 2));
    writeFileSync(path, "x".repeat(200_000));
    expect(await read(path, 200_000)).toHaveLength(200_000);
  });

  const clean = "# Zürich 東京 🙂\nbridge: br0\n\n";
  test.each(savedForms(clean))("%s reads as the clean file", async (_form, bytes) => {
    await using folder = await temporaryFolder();
    const path = join(folder.path, "config.yaml");
    writeFileSync(path, bytes);
    expect(await read(path, LIMIT)).toBe(clean);
    writeFileSync(path, Buffer.concat([bytes, bytes]));
    expect(await read(path, 2 * LIMIT)).toBe(clean + clean);
  });

  test("what is longer, though it says that it is empty, is refused", async () => {
    await using folder = await temporaryFolder();
    const path = join(folder.path, "long");
    writeFileSync(path, "x".repeat(LIMIT + 1));
    await expect(read(path, LIMIT)).rejects.toThrow(`more than ${LIMIT}`);
    await expect(read("/proc/cpuinfo", LIMIT)).rejects.toThrow(`more than ${LIMIT}`);
  });

  test("a folder, a pipe that nobody writes to and an endless device are refused", async () => {
    await using folder = await temporaryFolder();
    const pipe = join(folder.path, "pipe");
    execFileSync("mkfifo", [pipe]);
    for (const path of [folder.path, pipe, "/dev/zero"])
      await expect(read(path, LIMIT)).rejects.toThrow("not a regular file");
  });
});
