// Compiles the plugin's script to QuickJS bytecode, and links it with the engine into one static executable.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import * as path from "node:path";
import { cachedFolder } from "./cache.ts";
import { QUICKJS_VERSION, quickjsSources } from "./quickjs-source.ts";

const ROOT = path.dirname(import.meta.dirname);
/** The same for every little-endian processor. */
const BYTECODE = "dist/parts/plugin-bytecode.c";
const COMPILE_FLAGS = [
  "-O2",
  "-fwrapv",
  "-D_GNU_SOURCE",
  `-DCONFIG_VERSION="${QUICKJS_VERSION}"`,
  "-ffunction-sections",
  "-fdata-sections",
];
const LINK_FLAGS = ["-static", "-no-pie", "-s", "-Wl,--gc-sections", "-Wl,-z,relro,-z,noexecstack"];
const WARNING_FLAGS = ["-Wall", "-Wextra", "-Werror"];
const ENGINE_SOURCES = ["quickjs", "dtoa", "libregexp", "libunicode", "cutils"];
const PLUGIN_SOURCES = ["main", "host", "text", "memory"].map((name) => `plugin/${name}-quickjs.c`);

/** `compiler` must produce programs for this machine. */
export function compileScript(compiler: string, script: string): void {
  const tools = cachedFolder(`qjsc-${keyOf(compiler)}`, (folder) => {
    const inputs = [
      "qjsc.c",
      "quickjs-libc.c",
      ...engineObjects(compiler),
      "-lm",
      "-ldl",
      "-lpthread",
    ];
    run(
      compiler,
      [...COMPILE_FLAGS, "-O0", "-w", "-o", path.join(folder, "qjsc"), ...inputs],
      quickjsSources(),
    );
  });
  const output = ["-c", "-s", "-N", "plugin_bytecode", "-o", path.join(ROOT, BYTECODE)];
  run(path.join(tools, "qjsc"), [...output, path.basename(script)], path.dirname(script));
}

/** Links the script that was compiled last. `compiler` may be a cross compiler. */
export function linkPlugin(compiler: string, file: string): void {
  const headers = `-isystem${path.relative(ROOT, quickjsSources())}`;
  const flags = [...COMPILE_FLAGS, ...WARNING_FLAGS, headers, ...LINK_FLAGS];
  run(
    compiler,
    [...flags, "-o", file, ...PLUGIN_SOURCES, BYTECODE, ...engineObjects(compiler), "-lm"],
    ROOT,
  );
}

function engineObjects(compiler: string): readonly string[] {
  const objects = cachedFolder(`engine-${keyOf(compiler)}`, (folder) => {
    process.stdout.write(`compiling QuickJS with ${compiler}, once ...\n`);
    for (const name of ENGINE_SOURCES) {
      const object = path.join(folder, `${name}.o`);
      run(compiler, [...COMPILE_FLAGS, "-w", "-c", `${name}.c`, "-o", object], quickjsSources());
    }
  });
  return ENGINE_SOURCES.map((name) => path.join(objects, `${name}.o`));
}

const keyOf = (compiler: string): string =>
  createHash("sha256")
    .update(JSON.stringify([compiler, COMPILE_FLAGS]))
    .update(execFileSync(compiler, ["--version"]))
    .digest("hex")
    .slice(0, 16);

/** Sources are named relative to `cwd`, which keeps this machine's paths out of the results. */
function run(command: string, args: readonly string[], cwd: string): void {
  execFileSync(command, args, { cwd, stdio: ["ignore", "inherit", "inherit"] });
}
