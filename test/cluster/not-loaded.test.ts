// A node without a store does not pay for the cluster's code.

import { build } from "esbuild";
import { expect, test } from "vitest";

test("the broker reaches broker/cluster only by dynamic imports", async () => {
  const { metafile } = await build({
    absWorkingDir: `${import.meta.dirname}/../..`,
    entryPoints: ["broker/main.ts"],
    bundle: true,
    platform: "node",
    format: "esm",
    packages: "external",
    write: false,
    metafile: true,
    logLevel: "silent",
  });
  const loaded = new Set(["broker/main.ts"]);
  for (const file of loaded)
    for (const { path, kind } of metafile.inputs[file]?.imports ?? [])
      if (kind === "import-statement") loaded.add(path);
  expect(loaded).toContain("broker/addresses/block-remover.ts");
  expect([...loaded].filter((file) => file.startsWith("broker/cluster/"))).toEqual([]);
});
