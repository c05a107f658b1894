// The process that works in the cloud may say anything, or nothing: whoever asked it is told, and goes on.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openCloudHands } from "#cluster/reclaim/cloud-hands.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const machine = { node: "dead", machine: {}, eniIDs: [], blocks: [] };
const { signal } = new AbortController();

test("a line that is no answer ends the worker, not the reclaimer", async () => {
  const script = `process.stdin.once("data", () => console.log("warning: old credentials"))`;
  using hands = openCloudHands([process.execPath, "-e", script]);
  const asked = [hands.look(machine, signal), hands.take(machine, signal)];
  for (const answer of asked)
    await expect(answer).rejects.toMatchObject({
      code: "cloud-unavailable",
      message: expect.stringContaining("invalid answer: warning: old credentials"),
    });
});

test("a worker ends when nobody is left to ask, whatever it makes of signals", async () => {
  await using folder = await temporaryFolder();
  const file = join(folder.path, "ended");
  const end = `() => require("node:fs").writeFileSync(${JSON.stringify(file)}, "")`;
  const script = `process.on("SIGTERM", () => {}); process.stdin.on("data", () => console.log('{"id":1}')).on("end", ${end})`;
  {
    using hands = openCloudHands([process.execPath, "-e", script]);
    await hands.take(machine, signal);
    expect(existsSync(file)).toBe(false);
  }
  await waitFor(() => existsSync(file), { what: "its end" });
});

test("a worker that is silent for too long is ended", async () => {
  using hands = openCloudHands([process.execPath, "-e", "process.stdin.resume()"], 100);
  await expect(hands.look(machine, signal)).rejects.toMatchObject({ code: "cloud-unavailable" });
});
