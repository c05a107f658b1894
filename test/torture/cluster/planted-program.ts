// The product's program with a bug in it: built beside the packages that it loads, from the sources as they are but for the edits.

import { readFile, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { type Plugin, build } from "esbuild";
import type { Edit, Planted } from "#test/torture/planted.ts";

const ROOT = resolve(import.meta.dirname, "../../..");
const FOLDER = join(ROOT, "node_modules/.cache/cocoon-net/planted");

/** Answers with the path of its first module. Throws where the sources are not as the edits expect. */
export async function buildPlanted({ bug, edits }: Planted): Promise<string> {
  const outdir = join(FOLDER, bug.replaceAll(/\W+/g, "-"));
  await rm(outdir, { recursive: true, force: true });
  await build({
    absWorkingDir: ROOT,
    entryPoints: { "cocoon-net": "cli/main.ts" },
    outdir,
    bundle: true,
    splitting: true,
    platform: "node",
    target: "node24",
    format: "esm",
    outExtension: { ".js": ".mjs" },
    external: ["koffi", "netlink"],
    logLevel: "error",
    plugins: [planting(edits)],
    // Packages of the older module format call require, which modules do not have.
    banner: {
      js: 'import { createRequire as bannerCreateRequire } from "node:module"; const require = bannerCreateRequire(import.meta.url);',
    },
  });
  return join(outdir, "cocoon-net.mjs");
}

export const planting = (edits: readonly Edit[]): Plugin => ({
  name: "planting",
  setup(bundler) {
    for (const file of new Set(edits.map((one) => one.file)))
      bundler.onLoad(
        { filter: new RegExp(`/${file.replaceAll(".", "\\.")}$`) },
        async ({ path }) => {
          let contents = await readFile(path, "utf8");
          for (const { find, put } of edits.filter((one) => one.file === file)) {
            if (contents.split(find).length !== 2)
              throw new Error(`${file} does not hold exactly once: ${find}`);
            contents = contents.replace(find, () => put);
          }
          return { contents, loader: "ts" };
        },
      );
  },
});
