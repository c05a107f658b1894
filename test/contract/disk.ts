// What a journal's disk keeps: one suite, run on memory and on a folder.

import { expect, test } from "vitest";
import type { Disk } from "#journal/disk.ts";

export function diskContract(
  name: string,
  use: (work: (disk: Disk) => Promise<void>) => Promise<void>,
): void {
  const contract = (promise: string, work: (disk: Disk) => Promise<void>): void =>
    test(`${name}: ${promise}`, () => use(work));

  contract("a file begins as zeros, is written to anywhere, and grows", async (disk) => {
    const file = await disk.create("one", 10, true);
    expect(await disk.read("one")).toEqual(Buffer.alloc(10));
    await file.write(Buffer.from("abc"), 4);
    await file.write(Buffer.from("xyz"), 9);
    await file.flush();
    await file.close();
    expect(await disk.read("one")).toEqual(Buffer.from("\0\0\0\0abc\0\0xyz"));
    expect(String(await disk.readPart("one", 4, Buffer.alloc(2)))).toBe("ab");
    expect(String(await disk.readPart("one", 9, Buffer.alloc(100)))).toBe("xyz");
    expect(await disk.readPart("missing", 0, Buffer.alloc(1))).toHaveLength(0);
  });

  contract("a file made anew has nothing of the one before", async (disk) => {
    const first = await disk.create("one", 8, false);
    await first.write(Buffer.from("old"), 0);
    await first.close();
    await (await disk.create("one", 4, false)).close();
    expect(await disk.read("one")).toEqual(Buffer.alloc(4));
  });

  contract("content is replaced, and names are listed and removed", async (disk) => {
    expect(await disk.list()).toEqual([]);
    expect(await disk.read("table")).toBeUndefined();
    await disk.replace("table", "first");
    await disk.replace("table", "second");
    await (await disk.create("one", 0, true)).close();
    expect((await disk.read("table"))?.toString()).toBe("second");
    expect([...(await disk.list())].toSorted()).toEqual(["one", "table"]);
    await disk.remove("one");
    await disk.remove("never was");
    expect(await disk.list()).toEqual(["table"]);
  });

  contract("what a reader got is its own", async (disk) => {
    const file = await disk.create("one", 3, true);
    const before = await disk.read("one");
    await file.write(Buffer.from("abc"), 0);
    await file.close();
    expect(before).toEqual(Buffer.alloc(3));
  });
}
