// Builds the cocoon-net command: three scripts with our code, their code caches, and a file for each large library.

import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, join, relative } from "node:path";
import type { BuildOptions, Metafile, Plugin } from "esbuild";
import { DIST, ROOT, bundle, writeMetafile } from "./bundle.ts";
import { modulesOf, removeOthers } from "./command-modules.ts";
import { type ScriptKind, cacheFile } from "./command-script.ts";
import { lazyBuiltins, pureSchemas, withoutModuleNames, withoutUnused } from "./lean-modules.ts";
import { sourceCommit } from "./source-commit.ts";
import { splitDaemon } from "./split-daemon.ts";
import { bundlePage } from "./web-page.ts";

const ENTRY = "cocoon-net.mjs";
/** The folder beside the entry. Each file's name contains its hash. */
const MODULES = "modules";
const ADD_ONS = ["koffi"];
/** Only the commands that use one of these read it. Any other package becomes part of the script. */
const LIBRARIES = {
  grpc: "@grpc/grpc-js",
  protobuf: "@grpc/proto-loader",
  redis: "redis",
  google: "google-auth-library",
  volcengine: "@volcengine/openapi/lib/base/service.js",
  yaml: "yaml",
};
const SERVER = "#serve/main.ts";
/** What each script never loads. A process pays for all of its script at the start, also for code that it does not run. */
const LEFT_OUT: Readonly<Record<ScriptKind, RegExp>> = {
  daemon: /\/(cli\/program|cli\/commands\/(status|help)|api\/client)\.ts$/,
  command: /\/broker\/main\.ts$/,
};
/** With a fixed seed and no collection at a chance moment, the same source gives the same cache. V8 does not record these flags. */
const REPRODUCIBLE = [
  "--random-seed=1",
  "--single-threaded-gc",
  "--min-semi-space-size=128",
  "--max-semi-space-size=128",
];

const common = {
  platform: "node",
  target: "node24",
  outdir: join(DIST, MODULES),
  entryNames: "[name]-[hash]",
  sourcemap: true,
  // The source stays in memory. Names are kept for stack traces and profiles.
  minifyWhitespace: true,
  lineLimit: 200,
} satisfies BuildOptions;

export async function buildCommand(): Promise<void> {
  const metafile = join(DIST, `${ENTRY}.meta.json`);
  const before = modulesOf(metafile, MODULES);
  const page = await bundlePage(ROOT);
  const define = { ...page.define, BUILD_COMMIT: JSON.stringify(sourceCommit(ROOT)) };
  const libraries = await bundle({
    ...common,
    entryPoints: LIBRARIES,
    format: "cjs",
    outExtension: { ".js": ".cjs" },
  });
  const server = await bundle({
    ...common,
    entryPoints: { serve: SERVER },
    define,
    format: "esm",
    splitting: true,
    outExtension: { ".js": ".mjs" },
    external: ADD_ONS,
    plugins: [lazyBuiltins, withoutUnused],
    // Packages of the older module format call require, which modules do not have.
    banner: {
      js: 'import { createRequire as bannerCreateRequire } from "node:module"; const require = bannerCreateRequire(import.meta.url);',
    },
  });
  const outside = new Map([
    ...ADD_ONS.map((name) => [name, name] as const),
    ...Object.entries(LIBRARIES).map(
      ([name, from]) => [from, `./${fileOf(libraries, name)}`] as const,
    ),
    [SERVER, `./${fileOf(server, "serve")}`],
  ]);
  const daemon = await splitDaemon(scriptOptions("daemon", define, outside));
  const command = await bundle(
    {
      ...scriptOptions("command", define, outside),
      entryPoints: { command: "cli/main.ts" },
      banner: { js: '(async function (require) { "use strict";' },
      footer: { js: "})" },
    },
    withoutModuleNames,
  );
  const scripts = {
    daemon: join(MODULES, daemon.daemon),
    features: join(MODULES, daemon.features),
    command: join(MODULES, fileOf(command, "command")),
  };
  // A cache is one of the outputs, by which files are packaged.
  const caches = {
    inputs: {},
    outputs: {
      ...writeCaches("daemon", [scripts.daemon, scripts.features]),
      ...writeCaches("command", [scripts.command]),
    },
  };
  const entry = await bundle({
    entryPoints: ["packaging/command-entry.ts"],
    outfile: join(DIST, ENTRY),
    format: "esm",
    define: { SCRIPTS: JSON.stringify(scripts) },
  });
  const parts = [libraries, server, daemon, command, caches, entry];
  writeMetafile(ENTRY, {
    inputs: Object.assign({}, page.inputs, ...parts.map(({ inputs }) => inputs)),
    outputs: Object.assign({}, ...parts.map(({ outputs }) => outputs)),
  });
  // The last build's files stay for one more build: a command that runs now may still ask for one.
  removeOthers(join(DIST, MODULES), [...before, ...modulesOf(metafile, MODULES)]);
}

const scriptOptions = (
  kind: ScriptKind,
  define: Record<string, string>,
  outside: ReadonlyMap<string, string>,
) =>
  ({
    ...common,
    define,
    // The only format with await at the top level. The plugins leave no import statement.
    format: "esm",
    supported: { "dynamic-import": false },
    plugins: [required(outside), leftOut(kind), lazyBuiltins, withoutUnused, pureSchemas],
  }) satisfies BuildOptions;

/** Such a module keeps only its exported functions, and each of them throws. */
const leftOut = (kind: ScriptKind): Plugin => ({
  name: "left-out",
  setup(bundler) {
    const failure = `throw new Error("the ${kind} script lacks this part of cocoon-net")`;
    bundler.onLoad({ filter: LEFT_OUT[kind] }, ({ path }) => {
      const names = readFileSync(path, "utf8").matchAll(/^export (?:async )?function (\w+)/gm);
      const stubs = Array.from(names, ([, name]) => `export function ${name}() { ${failure} }`);
      return { contents: stubs.join("\n") };
    });
  },
});

function fileOf({ outputs }: Metafile, entry: string): string {
  const files = Object.keys(outputs).map((file) => basename(file));
  const found = files.find((file) => file.startsWith(`${entry}-`) && !file.endsWith(".map"));
  if (found === undefined) throw new Error(`esbuild made no file for ${entry}`);
  return found;
}

/** Turns the imports of these names into `require` calls for their files. */
const required = (files: ReadonlyMap<string, string>): Plugin => ({
  name: "required",
  setup(bundler) {
    bundler.onResolve({ filter: /.*/, namespace: "required" }, ({ path }) => ({
      path,
      external: true,
    }));
    bundler.onResolve({ filter: /^(#serve|[@a-z])/ }, ({ path }) =>
      files.has(path) ? { path, namespace: "required" } : undefined,
    );
    bundler.onLoad({ filter: /.*/, namespace: "required" }, ({ path }) => ({
      contents: `module.exports = require(${JSON.stringify(files.get(path))});`,
    }));
  },
});

/** `scripts` are relative to the entry. */
function writeCaches(kind: ScriptKind, scripts: readonly string[]): Metafile["outputs"] {
  const bundles = scripts.map((script) => join(DIST, script));
  const files = bundles.map(cacheFile);
  const words = [...REPRODUCIBLE, join(import.meta.dirname, "code-cache.ts"), kind, ...bundles];
  if (!files.every(existsSync)) execFileSync(process.execPath, words, { env: {}, stdio: "pipe" });
  const outputOf = (file: string) => ({
    bytes: statSync(file).size,
    inputs: {},
    imports: [],
    exports: [],
  });
  return Object.fromEntries(files.map((file) => [relative(ROOT, file), outputOf(file)]));
}
