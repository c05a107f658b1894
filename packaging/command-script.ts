// Compiles and runs the command's bundle. It is a script, because V8 caches a module's code only before the module has run.

// An import statement would read every export, which loads further modules of Node's.
const { isAscii } = process.getBuiltinModule("node:buffer");
const { existsSync, readFileSync } = process.getBuiltinModule("node:fs");
const { createRequire } = process.getBuiltinModule("node:module");
const { Script } = process.getBuiltinModule("node:vm");

/** The name in stack traces. A cache contains it, so it must not be the path of the build. */
export const SCRIPT_NAME = "command.js";

type Compiled = InstanceType<typeof Script>;

/** The cache of `daemon` holds the functions that serve leases, so that no VM waits for the compiler. That of `command` holds few. */
export type ScriptKind = "daemon" | "command";

/** V8 checks only the length of a cache's source, so the bundle's name must contain its hash. */
export const cacheFile = (bundle: string): string =>
  `${bundle}-${process.version}-${process.arch}.cache`;

/** With another Node or other V8 flags, the source is compiled as usual. */
export function compile(bundle: string): Compiled {
  const cache = cacheFile(bundle);
  const source = readFileSync(bundle);
  return new Script(source.toString(isAscii(source) ? "latin1" : "utf8"), {
    filename: SCRIPT_NAME,
    cachedData: existsSync(cache) ? readFileSync(cache) : undefined,
  });
}

/** The bundle is one asynchronous function of `require`. */
export const run = (script: Compiled, bundle: string): Promise<void> =>
  script.runInThisContext()(createRequire(bundle));
