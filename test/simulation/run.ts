// Runs the cluster simulation. The processors share the episodes of a long run.
// node test/simulation/run.ts [--seed n] [--faults n] [--only FAULTS] [--plan FILE] [--shrink TRIES] [--failure PATH]

import { spawn } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { bundleSimulation } from "./bundle.ts";

/** Each process takes some seconds to get up to speed. */
const LEAST_PER_PART = 5_000;

const { values } = parseArgs({ options: { faults: { type: "string" } }, strict: false });
const faults = Number(values.faults ?? 0);
const parts = Math.max(1, Math.min(availableParallelism(), Math.floor(faults / LEAST_PER_PART)));
const program = await bundleSimulation("run");
const failed = new AbortController();

async function runPart(part: number): Promise<void> {
  const failure = program.replace(/run\.mjs$/, `failure-${part}`);
  const share = ["--part", String(part), "--parts", String(parts)];
  const options = [program, "--failure", failure, ...share, ...process.argv.slice(2)];
  const child = spawn(process.execPath, options, { stdio: "inherit" });
  failed.signal.addEventListener("abort", () => child.kill());
  const [code] = await once(child, "exit");
  if (code === 0) return;
  process.exitCode = 1;
  failed.abort();
}

await Promise.all(Array.from({ length: parts }, (_, part) => runPart(part)));
