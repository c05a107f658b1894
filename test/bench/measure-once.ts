// One round of a row of the benchmark, measured to its end. No figure is judged.

import { resolve } from "node:path";
import { expect } from "vitest";
import type { Row } from "#bench/row.ts";
import { rowsNamed } from "#bench/rows.ts";
import { clusterRows } from "#bench/rows/cluster.ts";
import { readSamples } from "#bench/samples.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const RUN = resolve(import.meta.dirname, "../../bench/run.ts");
export const LIMIT_MS = 1_800_000;
/**
 * A thousand nodes share one process, which cannot renew their sessions beside other tests. A thousand taps keep a kernel lock
 * busy that all namespaces share, so `ip` in other tests would time out.
 */
export const ALONE_ROWS = [...clusterRows, ...rowsNamed(["vm-1000"])];

export async function measureOnce({ name, peers }: Row): Promise<void> {
  await using folder = await temporaryFolder();
  const once = ["--rounds", "1", "--results", folder.path, name];
  await run([process.execPath, RUN, ...once], { limit: LIMIT_MS });
  const found = readSamples(folder.path, name).map((one) => one.contestant);
  expect(found).toEqual(["cocoon-net", ...Object.keys(peers)]);
}
