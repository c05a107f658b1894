// Bundles the web page into the two constants that web/server.ts serves.

import { type Metafile, build } from "esbuild";

interface BundledPage {
  readonly define: Record<string, string>;
  readonly inputs: Metafile["inputs"];
}

export async function bundlePage(root: string): Promise<BundledPage> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ["web/page/main.tsx", "web/page/style.css"],
    outdir: "page",
    format: "esm",
    target: "es2023",
    bundle: true,
    minify: true,
    metafile: true,
    write: false,
  });
  const literal = (ending: string): string =>
    JSON.stringify(outputFiles.find(({ path }) => path.endsWith(ending))?.text);
  return {
    define: { PAGE_SCRIPT: literal(".js"), PAGE_STYLE: literal(".css") },
    inputs: metafile.inputs,
  };
}
