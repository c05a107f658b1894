// Bundles the simulation: the product's sources as they are, but for edges.ts and any planted bug.

import { join, resolve } from "node:path";
import { type Plugin, build } from "esbuild";
import { planting } from "#test/torture/cluster/planted-program.ts";
import type { Edit } from "#test/torture/planted.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const EDGES = join(import.meta.dirname, "edges.ts");

const simulatedEdges: Plugin = {
  name: "simulated edges",
  setup(bundler) {
    const filter = /\/(open-store|instance-lock|read-bounded|replace-file)\.ts$/;
    bundler.onResolve({ filter }, ({ importer }) =>
      importer === EDGES ? undefined : { path: EDGES },
    );
  },
};

/** Returns the path of the program. */
export async function bundleSimulation(name: string, edits: readonly Edit[] = []): Promise<string> {
  const outfile = join(ROOT, "dist/simulation", `${name}.mjs`);
  await build({
    entryPoints: [join(import.meta.dirname, "main.ts")],
    absWorkingDir: ROOT,
    outfile,
    bundle: true,
    packages: "external",
    platform: "node",
    target: "node24",
    format: "esm",
    logLevel: "error",
    plugins: [simulatedEdges, planting(edits)],
  });
  return outfile;
}
