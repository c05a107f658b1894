// An embedded store in its folder: one process at a time, killed processes, full and damaged disks.

import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { systemClock } from "#service/system-clock.ts";
import { type Store, MAX_VALUE } from "#cluster/store.ts";
import { openEmbeddedStore } from "#cluster/stores/embedded/embedded-store.ts";
import { SECOND } from "#core/time.ts";
import { change, observe, put } from "#test/contract/store-client.ts";
import { withSession } from "#test/contract/store-sessions.ts";
import { start } from "#test/kit/process.ts";
import { type TemporaryFolder, temporaryFolder } from "#test/kit/temporary-folder.ts";
import { WAIT_LIMIT_MS, waitFor } from "#test/kit/wait-for.ts";
import { numbered } from "./numbered-transaction.ts";

const storeProcess = join(import.meta.dirname, "embedded-process.ts");
let folder: TemporaryFolder;
let path: string;
beforeEach(async () => {
  folder = await temporaryFolder();
  path = join(folder.path, "store");
});
afterEach(() => folder[Symbol.asyncDispose]());

/** What is wrong beside the answers is not looked at here. */
const open = (at = path): Promise<Store> =>
  openEmbeddedStore({ path: at }, { clock: systemClock, trouble: () => undefined });

test("killed at work: others are refused by its name until then, and find each answer, nothing made twice", async () => {
  const made = new Map<number, bigint>();
  let begun = 0;
  for (let round = 0; round < 4; round++) {
    await using holder = start([process.execPath, storeProcess, path, `${begun}`]);
    await waitFor(() => (holder.stdout().match(/done/g)?.length ?? 0) > 50, { what: "answers" });
    await expect(open()).rejects.toMatchObject({
      code: "already-running",
      message: expect.stringContaining(`process ${holder.pid})`),
    });
    holder.kill("SIGKILL");
    const { stdout } = await holder.exited;
    for (const [, number, revision = ""] of stdout.matchAll(/^done (\d+) (\d+)$/gm))
      made.set(Number(number), BigInt(revision));
    const first = begun;
    begun += stdout.match(/^begin \d+$/gm)?.length ?? 0;
    await using store = await open();
    for (let number = first; number < begun; number++) {
      const [before] = await store.get([`/${number}`]);
      // Unknown are those alone that were under way.
      const told = made.get(number);
      if (told !== undefined) expect(before?.revision).toBe(told);
      const outcome = await store.transaction(numbered(number));
      const [after] = await store.get([`/${number}`]);
      expect(outcome).toEqual({ made: true, revision: after?.revision });
      if (before !== undefined) expect(after).toEqual(before);
    }
  }
  expect(made.size).toBeGreaterThan(200);
});

const openedAgain = withSession(async (seconds) => {
  path = join(folder.path, `${seconds}`);
  const before = await open();
  const session = await before.session(seconds);
  const changes = [{ key: "/s", value: "", session }];
  const transaction = { id: "once", conditions: [], changes };
  const first = await before.transaction(transaction);
  await change(before, [{ key: "/s/gone", value: "" }]);
  await change(before, [{ key: "/s/gone" }]);
  const { revision } = await before.range("/", { limit: 1 });
  await before[Symbol.asyncDispose]();
  const begun = systemClock.boottime();
  await using again = await open();
  expect(await again.transaction(transaction)).toEqual(first);
  expect(await again.range("/", { limit: 9 })).toMatchObject({
    entries: [{ key: "/s" }],
    revision,
  });
  const seen = observe(again, "/", revision);
  await waitFor(() => seen.changes.length > 0, { what: "the session's end" });
  expect(systemClock.boottime() - begun).toBeGreaterThanOrEqual(seconds * SECOND);
  expect(seen.changes).toEqual([{ key: "/s", revision: revision + 1n }]);
  await seen.end();
  const stop = new AbortController();
  for await (const one of again.watch("/", revision - 1n, stop.signal))
    expect(one).toEqual({ restart: true });
}, 1);
test(
  "opened again it knows ids and revisions, and keeps sessions for their length anew",
  openedAgain,
);

test("a full disk is refused with the next step, and gone on with when there is room", async () => {
  const mount = join(folder.path, "small");
  mkdirSync(mount);
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=16m", "tmpfs", mount]);
  try {
    await using store = await open(join(mount, "store"));
    await put(store, "/before", "");
    const filler = join(mount, "filler");
    writeFileSync(filler, Buffer.alloc(6 * 1_024 * 1_024));
    const fill = async () => {
      for (;;) await put(store, "/large", "x".repeat(MAX_VALUE));
    };
    await expect(fill()).rejects.toMatchObject({
      code: "store-refused",
      hint: expect.stringContaining("make room"),
    });
    expect(await store.get(["/before"])).toMatchObject([{ key: "/before" }]);
    rmSync(filler);
    await vi.waitFor(() => put(store, "/after", ""), { timeout: WAIT_LIMIT_MS, interval: 200 });
  } finally {
    execFileSync("umount", ["-l", mount]);
  }
});

/** Writes zeros over the last bytes that are none in the newest file, or over the first ones. */
function spoil(where: "end" | "begin"): void {
  const name = readdirSync(path).findLast((one) => /^\d+$/.test(one)) ?? "";
  const bytes = readFileSync(join(path, name));
  const end = where === "begin" ? 40 : bytes.findLastIndex((byte) => byte !== 0);
  writeFileSync(join(path, name), bytes.fill(0, end - 8, end + 1));
}

test("a last write that the disk spoiled gives no revision a second time", async () => {
  const before = await open();
  await put(before, "/a", "1");
  const told = await put(before, "/a", "2");
  await before[Symbol.asyncDispose]();
  spoil("end");
  await using again = await open();
  expect(await again.get(["/a"])).toMatchObject([{ value: "1" }]);
  expect(await put(again, "/a", "3")).toBeGreaterThan(told);
});

test("a damaged store is refused, and left as it is", async () => {
  const before = await open();
  for (const value of ["1", "2", "3"]) await put(before, "/a", value);
  await before[Symbol.asyncDispose]();
  spoil("begin");
  for (let tries = 0; tries < 2; tries++)
    await expect(open()).rejects.toMatchObject({
      code: "store-refused",
      message: expect.stringContaining(path),
      hint: expect.stringContaining("restore a backup"),
    });
});
