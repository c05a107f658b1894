// dist/cocoon-net.mjs: starts the command's bundle from its code cache.

import { type ScriptKind, compile, openFeatures, run } from "./command-script.ts";

/** Set by the build: each script's path, relative to this file. */
declare const SCRIPTS: Readonly<Record<ScriptKind | "features", string>>;

// cli/run-command-line.ts finds the command in the same way.
const kind =
  process.argv.slice(2).find((word) => word !== "--") === "daemon" ? "daemon" : "command";
const bundle = `${import.meta.dirname}/${SCRIPTS[kind]}`;
const features =
  kind === "daemon" ? openFeatures(`${import.meta.dirname}/${SCRIPTS.features}`) : undefined;
await run(compile(bundle), bundle, features);
