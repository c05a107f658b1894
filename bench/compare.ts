// `node bench/compare.ts [--rounds N] REVISION [ROW...]`: builds this checkout and another revision of it, and prints what one is
// of the other. REVISION may also be the folder of a checkout that is built already, ROW any row that has something of ours.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { symlink } from "node:fs/promises";
import { join, resolve } from "node:path";
import { parseArgs, promisify } from "node:util";
import { DIST } from "#test/kit/broker-process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { type Sample, alternate } from "./alternate.ts";
import { rowsNamed } from "./rows.ts";
import { ratiosTable } from "./table.ts";

const ROOT = resolve(import.meta.dirname, "..");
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
await using other = await checkout(base, folder.path);
if (!values.built) await run(["node", "build.ts"], ROOT);
for (const row of rows) {
  process.stderr.write(`${row.name}: ${row.title}\n`);
  const samples: Sample[] = [];
  const builds = { [THIS]: () => row.ours(DIST), [base]: () => row.ours(other.dist) };
  await alternate({ ...row, rounds }, builds, (sample) => samples.push(sample));
  process.stdout.write(`\n${row.title}\n\n${ratiosTable(samples, THIS, base)}\n`);
}

/** The revision in a folder of its own, built with this checkout's packages. */
async function checkout(
  revision: string,
  parent: string,
): Promise<AsyncDisposable & { readonly dist: string }> {
  const built = join(resolve(revision), "dist");
  if (existsSync(built)) return { dist: built, [Symbol.asyncDispose]: async () => undefined };
  const path = join(parent, "checkout");
  await run(["git", "worktree", "add", "--quiet", "--detach", path, revision], ROOT);
  const remove = (): Promise<void> => run(["git", "worktree", "remove", "--force", path], ROOT);
  try {
    await symlink(join(ROOT, "node_modules"), join(path, "node_modules"));
    await run(["node", "build.ts"], path);
  } catch (thrown) {
    await remove();
    throw thrown;
  }
  return { dist: join(path, "dist"), [Symbol.asyncDispose]: remove };
}

async function run([program = "", ...rest]: readonly string[], cwd: string): Promise<void> {
  await promisify(execFile)(program === "node" ? process.execPath : program, rest, { cwd });
}
