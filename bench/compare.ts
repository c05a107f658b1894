// `node bench/compare.ts [--rounds N] REVISION [ROW...]`: builds this checkout and another revision of it, and prints what one is
// of the other. REVISION may also be the folder of a checkout that is built already, ROW any row that has something of ours.

import { parseArgs } from "node:util";
import { DIST } from "#test/kit/broker-process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { type Sample, alternate } from "./alternate.ts";
import { build, buildRevision } from "./checkout.ts";
import { rowsNamed } from "./rows.ts";
import { ratiosTable } from "./table.ts";

/** So many that one busy moment of the machine does not decide. */
const PAIRS = 10;
const USUAL_ROWS = ["vm-1", "vm-140", "pods-1", "restart"];
const THIS = "this";

const { values, positionals } = parseArgs({
  options: { rounds: { type: "string" }, built: { type: "boolean", default: false } },
  allowPositionals: true,
});
const [base, ...names] = positionals;
if (base === undefined)
  throw new Error("usage: node bench/compare.ts [--rounds N] [--built] REVISION [ROW...]");
const rounds = Number(values.rounds ?? PAIRS);
const rows = rowsNamed(names.length === 0 ? USUAL_ROWS : names);

await using folder = await temporaryFolder();
const other = await buildRevision(base, folder.path);
if (!values.built) await build();
for (const row of rows) {
  process.stderr.write(`${row.name}: ${row.title}\n`);
  const samples: Sample[] = [];
  const builds = { [THIS]: () => row.ours(DIST), [base]: () => row.ours(other) };
  await alternate({ ...row, rounds }, builds, (sample) => samples.push(sample));
  process.stdout.write(`\n${row.title}\n\n${ratiosTable(samples, THIS, base)}\n`);
}
