// leases.json cut off in the middle, as a full disk or a killed editor leaves it.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startNode } from "#test/kit/serving-node.ts";

test("a torn leases.json is told as damaged, not as taken in", async () => {
  const prepare: NonNullable<Parameters<typeof startNode>[0]>["prepare"] = async ({ paths }) =>
    writeFile(join(paths.state, "leases.json"), '[\n  {"mac":"52:54:00:00:00:07","ip":"10.94');
  await using node = await startNode({ prepare });
  expect(node.broker.logs()).toContain(
    "leases.json is damaged; new leases that could be read of it: 0",
  );
  expect(node.broker.logs()).not.toContain("was imported");
  expect((await node.status()).warnings.join()).toContain("leases.json: not JSON");
});
