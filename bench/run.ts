// `node bench/run.ts [--rounds N] [--results FOLDER] [--no-peers] [--print] [--docs] [ROW...]` measures rows and prints the results.
// ROW is a name or the start of names. --print shows saved results without measuring. --docs updates docs/performance.md.

import { readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { DIST } from "#test/kit/broker-process.ts";
import { type Sample, alternate } from "./alternate.ts";
import { OURS, type Row } from "./row.ts";
import { rowsNamed } from "./rows.ts";
import { RESULTS, circumstances, machine, readSamples, samplesFile } from "./samples.ts";
import { figuresTable, goalsTable, summaryTable } from "./table.ts";

const { values, positionals } = parseArgs({
  options: {
    rounds: { type: "string" },
    results: { type: "string", default: RESULTS },
    "no-peers": { type: "boolean", default: false },
    docs: { type: "boolean", default: false },
    print: { type: "boolean", default: false },
  },
  allowPositionals: true,
});
const samplesOf = (row: string): readonly Sample[] => readSamples(values.results, row);

// A benchmark that is interrupted fails at its next sample, so that its namespaces and processes go with it.
let interrupted = false;
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => (interrupted = true));

const rows = rowsNamed(positionals);
if (!values.print) process.stdout.write(`${circumstances()}\n`);
for (const row of rows) {
  if (!values.print) await measure(row);
  const samples = samplesOf(row.name);
  if (samples.length > 0) process.stdout.write(`\n${row.title}\n\n${figuresTable(samples)}\n`);
}
process.stdout.write(`\n${goalsTable(rows, samplesOf)}\n`);
if (values.docs) writeDocs();

/** Replaces the marked part of the page by the saved results of all rows. */
function writeDocs(): void {
  const page = new URL("../docs/performance.md", import.meta.url);
  const results = `\n\n${summaryTable(rowsNamed([]), samplesOf)}\n\nMeasured on ${machine()}.\n\n`;
  const marked = /(?<=<!-- results -->).*(?=<!-- end of results -->)/s;
  writeFileSync(
    page,
    readFileSync(page, "utf8").replace(marked, () => results),
  );
}

/** A row that fails keeps no other from being measured. */
async function measure(row: Row): Promise<void> {
  if (interrupted) return;
  process.stderr.write(`${row.name}: ${row.title}\n`);
  const write = samplesFile(values.results, row.name);
  const keep = (sample: Sample): void => {
    write(sample);
    if (interrupted) throw new Error("interrupted");
  };
  const rounds = values.rounds === undefined ? row.rounds : Number(values.rounds);
  const contestants = { [OURS]: () => row.ours(DIST), ...(values["no-peers"] ? {} : row.peers) };
  try {
    await alternate({ ...row, rounds }, contestants, keep);
  } catch (error) {
    console.error(error);
    process.exitCode = 1;
  }
}
