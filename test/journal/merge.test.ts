// A merge reads its files in parts, wherever the frames begin and end.

import { expect, test, vi } from "vitest";
import { fileName } from "#journal/contents.ts";
import { encodeFrame, markOf } from "#journal/frame.ts";
import { framesOfFile } from "#journal/frames-of-file.ts";
import { mergeFiles } from "#journal/merge.ts";
import { MemoryDisk } from "#test/kit/memory-disk.ts";

const SIZES = [10, 200_000, 100_000, 700_000, 1, ...Array<number>(30).fill(50_000)];
const LINES = SIZES.map((size, index) => `key-${index}\t${"v".repeat(size)}\n`);

async function journal() {
  const disk = new MemoryDisk({ random: () => 0 });
  const bytes = Buffer.concat(
    LINES.map((line, index) =>
      encodeFrame(markOf(2), { index, flushed: index }, Buffer.from(line)),
    ),
  );
  const file = await disk.create(fileName(2), 0, true);
  await file.write(bytes, 0);
  const files = [{ number: 2, size: bytes.length, frames: LINES.length }];
  const merge = () => mergeFiles({ disk, files, number: 3, signal: new AbortController().signal });
  return { disk, file, merge };
}

test("frames of any size are copied without reading a whole file", async () => {
  const { disk, merge } = await journal();
  const [whole, parts] = [vi.spyOn(disk, "read"), vi.spyOn(disk, "readPart")];
  const merged = await merge();
  expect(whole).not.toHaveBeenCalled();
  expect(parts.mock.calls.filter(([, , { length }]) => length > 1_048_576)).toEqual([]);
  const bytes = (await disk.read(fileName(3))) ?? Buffer.alloc(0);
  const { frames } = framesOfFile(bytes, merged);
  expect(frames.map(({ start, end }) => bytes.toString("utf8", start, end)).join("")).toBe(
    LINES.join(""),
  );
});

test("a damaged frame stops the merge", async () => {
  const { file, merge } = await journal();
  await file.write(Buffer.from("x"), 900_000);
  await expect(merge()).rejects.toThrow("frame 3 of file 2, at byte 300103, cannot be read");
});
