// Compiles and runs the command's bundle. It is a script, because V8 caches a module's code only before the module has run.

// An import statement would read every export, which loads further modules of Node's.
const { isAscii } = process.getBuiltinModule("node:buffer");
const { closeSync, openSync, readFileSync } = process.getBuiltinModule("node:fs");
const { createRequire } = process.getBuiltinModule("node:module");
const { Script } = process.getBuiltinModule("node:vm");

/** The names in stack traces. A cache contains its script's name, so that must not be the path of the build. */
export const SCRIPT_NAME = "command.js";
export const FEATURES_NAME = "features.js";
/** The prefix of a dynamically imported module's name, and the parameter by which a script registers such modules. */
export const LAZY = "import:";
export const REGISTER = "registerModules";

type Compiled = InstanceType<typeof Script>;

/** The cache of `daemon` holds the functions that serve leases, so that no VM waits for the compiler. That of `command` holds few. */
export type ScriptKind = "daemon" | "command";

/** V8 checks only the length of a cache's source, so the bundle's name must contain its hash. */
export const cacheFile = (bundle: string): string =>
  `${bundle}-${process.version}-${process.arch}.cache`;

/** A cache only saves time. The features must load without it, also when the broker has no descriptor left to open it. */
function readCache(bundle: string): Buffer | undefined {
  try {
    return readFileSync(cacheFile(bundle));
  } catch {
    return undefined;
  }
}

/** With another Node or other V8 flags, the source is compiled as usual. */
export function compile(
  bundle: string,
  filename = SCRIPT_NAME,
  file: string | number = bundle,
): Compiled {
  const source = readFileSync(file);
  return new Script(source.toString(isAscii(source) ? "latin1" : "utf8"), {
    filename,
    cachedData: readCache(bundle),
  });
}

/** Opens the file now, because an upgrade may delete it while the broker runs. */
export function openFeatures(bundle: string): () => Compiled {
  const file = openSync(bundle, "r");
  let script: Compiled | undefined;
  return () => {
    if (script !== undefined) return script;
    script = compile(bundle, FEATURES_NAME, file);
    closeSync(file);
    return script;
  };
}

type Loaders = Readonly<Record<string, () => unknown>>;

/** A script is one function of `require` and `register`. The daemon's `features` run when one of their modules is first imported. */
export function run(script: Compiled, bundle: string, features?: () => Compiled): Promise<void> {
  const requireFile = createRequire(bundle);
  const loaders: Loaders = {};
  const register = (more: Loaders): void => void Object.assign(loaders, more);
  function require(name: string): unknown {
    if (!name.startsWith(LAZY)) return requireFile(name);
    if (loaders[name] === undefined) features?.().runInThisContext()(require, register);
    const load = loaders[name];
    if (load === undefined) throw new Error(`this build lacks the module ${name}`);
    return load();
  }
  return script.runInThisContext()(require, register);
}
