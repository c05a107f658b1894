// Bundles the simulation: the product's sources as they are, but for edges.ts and any planted bug.

import { basename, join, resolve } from "node:path";
import { type Plugin, build } from "esbuild";
import { planting } from "#test/torture/cluster/planted-program.ts";
import { type Edit, edit } from "#test/torture/planted.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const EDGES = join(import.meta.dirname, "edges.ts");

/** The functions that edges.ts replaces, by their modules. */
const REPLACED: Record<string, string> = {
  "open-store.ts": "openCentralStore",
  "instance-lock.ts": "lockProvisioning",
  "read-bounded.ts": "readBounded, readBoundedSync",
  "replace-file.ts": "replaceFile",
};

const simulatedEdges: Plugin = {
  name: "simulated edges",
  setup(bundler) {
    const filter = new RegExp(`/(${Object.keys(REPLACED).join("|")})$`);
    bundler.onLoad({ filter }, ({ path, suffix }) => {
      if (suffix !== "") return undefined;
      const [real, edges] = [`${path}?real`, EDGES].map((one) => JSON.stringify(one));
      return {
        contents: `export * from ${real}; export { ${REPLACED[basename(path)]} } from ${edges};`,
      };
    });
  },
};

/** Every node parses the same few texts again and again, which took a sixth of the run. */
const PARSED_ONCE = edit(
  "cluster/records.ts",
  "export function readAs<",
  `const parsed = new Map();
  export function readAs(schema, text) {
    if (!parsed.has(schema) || parsed.get(schema).size > 2000) parsed.set(schema, new Map());
    const known = parsed.get(schema);
    if (!known.has(text)) known.set(text, parseAs(schema, text));
    return known.get(text);
  }
  function parseAs<`,
);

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
    plugins: [simulatedEdges, planting([PARSED_ONCE, ...edits])],
  });
  return outfile;
}
