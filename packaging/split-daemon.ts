// Splits the daemon's code into two scripts: what every node runs, and the features that a dynamic import loads.
// V8 keeps a script's source and an entry for each of its functions in memory, whether they run or not.

import { createHash } from "node:crypto";
import { basename, join, relative } from "node:path";
import { type BuildOptions, type Metafile, type Plugin, transform } from "esbuild";
import { ROOT, bundleInMemory, installFile } from "./bundle.ts";
import { LAZY, REGISTER } from "./command-script.ts";
import { withoutModuleNames } from "./lean-modules.ts";

const ENTRY = "./cli/main.ts";
/** Dynamic imports that ordinary nodes make. They stay in the first script. */
const ORDINARY = new Set(["#broker/main.ts", "./config/yaml-map.ts"]);
/** The name under which the features find what they share with the first script. */
const SHARED = `${LAZY}shared`;
const HEAD = `function (require, ${REGISTER}) { "use strict";`;

export interface SplitDaemon extends Metafile {
  /** File names in `options.outdir`. */
  readonly daemon: string;
  readonly features: string;
}

export async function splitDaemon(
  options: BuildOptions & { readonly outdir: string },
): Promise<SplitDaemon> {
  const names = await dynamicImports(options);
  const registration = (isOrdinary: boolean): string => {
    const loaders = names
      .filter((name) => ORDINARY.has(name) === isOrdinary)
      .map((name) => `${JSON.stringify(LAZY + name)}: () => require(${JSON.stringify(name)})`);
    return `${REGISTER}({ ${loaders.join(", ")} });`;
  };
  // What both entry points import becomes one chunk: the whole of the first script.
  const start = `import "generated:ordinary"; import "${ENTRY}";`;
  const sources = {
    ordinary: registration(true),
    first: start,
    second: start + registration(false),
  };
  const { outputFiles, metafile } = await bundleInMemory({
    ...options,
    entryPoints: { first: "generated:first", second: "generated:second" },
    entryNames: "[name]",
    chunkNames: "shared",
    splitting: true,
    plugins: [generated(sources), registered, ...(options.plugins ?? [])],
  });
  const textOf = (name: string): string => {
    const file = outputFiles.find(({ path }) => basename(path) === name);
    if (file === undefined) throw new Error(`esbuild made no ${name} for the daemon`);
    return file.text.replace(/^\/\/# sourceMappingURL=.*\n/m, "");
  };
  const outputs: Metafile["outputs"] = {};
  const install = (name: string, chunk: string, { code, map }: Script): string => {
    const hash = createHash("sha256").update(code).digest("hex").slice(0, 8).toUpperCase();
    const file = `${name}-${hash}.js`;
    const { inputs = {} } = metafile.outputs[relative(ROOT, join(options.outdir, chunk))] ?? {};
    for (const [path, text] of [
      [join(options.outdir, file), `${code}//# sourceMappingURL=${file}.map\n`],
      [join(options.outdir, `${file}.map`), map],
    ] as const) {
      installFile(path, text);
      const bundled = path.endsWith(".map") ? {} : inputs;
      outputs[relative(ROOT, path)] = {
        bytes: text.length,
        inputs: bundled,
        imports: [],
        exports: [],
      };
    }
    return file;
  };
  const chunk = (name: string): Script => ({
    code: withoutModuleNames(textOf(name)),
    map: textOf(`${name}.map`),
  });
  return {
    daemon: install("daemon", "shared.js", daemonScript(chunk("shared.js"))),
    features: install("features", "second.js", await featuresScript(chunk("second.js"), options)),
    inputs: metafile.inputs,
    outputs,
  };
}

interface Script {
  readonly code: string;
  readonly map: string;
}

/** Replaces the chunk's export statement by getters, because a module's variables are set only when it is first imported. */
function daemonScript({ code, map }: Script): Script {
  const [statement, list] = /export\s*\{([^{}]*)\};\s*$/.exec(code) ?? [];
  if (statement === undefined || list === undefined)
    throw new Error("the daemon's chunk does not end with its exports");
  const getters = list.split(",").map((item) => {
    const [local, exported = local] = item.trim().split(/\s+as\s+/);
    return `get ${exported}(){return ${local}}`;
  });
  const head = `(async ${HEAD} ${REGISTER}({ "${SHARED}": sharedWithFeatures });\n`;
  const tail = `\nfunction sharedWithFeatures(){return{\n${getters.join(",\n")}}}})\n`;
  const parsed: { mappings: string } = JSON.parse(map);
  return {
    code: head + code.slice(0, -statement.length) + tail,
    // A semicolon is the head's line.
    map: JSON.stringify({ ...parsed, mappings: `;${parsed.mappings}` }),
  };
}

/** Turns the chunk's import statement into a `require` call. */
function featuresScript({ code, map }: Script, options: BuildOptions): Promise<Script> {
  const link = `//# sourceMappingURL=data:application/json;base64,${Buffer.from(map).toString("base64")}`;
  const { minifyWhitespace = false, lineLimit = 0 } = options;
  return transform(code.replaceAll('"./shared.js"', `"${SHARED}"`) + link, {
    format: "cjs",
    sourcemap: "external",
    minifyWhitespace,
    lineLimit,
    banner: `(${HEAD}`,
    footer: "})",
  });
}

/** A relative import is named from the project's root. */
const importName = (path: string, folder: string): string =>
  path.startsWith(".") ? `./${relative(ROOT, join(folder, path))}` : path;

/** The names of all modules that the daemon's code imports dynamically. */
async function dynamicImports(options: BuildOptions): Promise<string[]> {
  const names = new Set<string>();
  const recorder: Plugin = {
    name: "dynamic-imports",
    setup(bundler) {
      bundler.onResolve({ filter: /.*/ }, ({ path, kind, resolveDir }) => {
        if (kind === "dynamic-import") names.add(importName(path, resolveDir));
        return undefined;
      });
    },
  };
  const plugins = [recorder, ...(options.plugins ?? [])];
  await bundleInMemory({ ...options, entryPoints: [ENTRY], sourcemap: false, plugins });
  return [...names].toSorted();
}

/** Turns a dynamic import into a `require` call for a registered module. esbuild would make a chunk for each. */
const registered: Plugin = {
  name: "registered",
  setup(bundler) {
    bundler.onResolve({ filter: /.*/ }, ({ path, kind, resolveDir }) =>
      kind === "dynamic-import"
        ? { path: LAZY + importName(path, resolveDir), external: true }
        : undefined,
    );
  },
};

const generated = (sources: Readonly<Record<string, string>>): Plugin => ({
  name: "generated",
  setup(bundler) {
    bundler.onResolve({ filter: /^generated:/ }, ({ path }) => ({
      path: path.slice("generated:".length),
      namespace: "generated",
    }));
    bundler.onLoad({ filter: /.*/, namespace: "generated" }, ({ path }) => ({
      contents: sources[path] ?? "",
      resolveDir: ROOT,
    }));
  },
});
