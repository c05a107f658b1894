// The instance ID is plain text, so an answer that was cut short looks like another machine's ID.

import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { parsePrefix } from "#core/address/prefix.ts";
import { checkMachine } from "#broker/cluster/clone-check.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

async function verdictAfter(...answers: (string | undefined)[]) {
  await using folder = await temporaryFolder();
  return await checkMachine({
    node: "one",
    subnet: parsePrefix("10.1.1.0/24")!,
    further: [],
    bootId: "boot",
    memberFile: join(folder.path, "member.json"),
    open: () => Promise.reject(new Error("the store is down")),
    selfFence: { conflict: vi.fn(), drain: vi.fn(), restored: vi.fn(), doubt: vi.fn() },
    uuid: "",
    serves: () => true,
    cloud: { instance: "4071825229", ask: async () => answers.shift() },
  });
}

test("one differing answer of the cloud does not make the machine a clone", async () => {
  expect(await verdictAfter("40718", "4071825229")).toBe("original");
});

test.each(["555", undefined])("a differing ID counts if the next answer is %s", async (next) => {
  expect(await verdictAfter("555", next)).toEqual({
    clone: "its instance ID is 555, not 4071825229",
  });
});
