// What esbuild leaves out of the command, so that it starts sooner: about a fifth less processor time, and 8 MiB less memory.
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Plugin } from "esbuild";
import { ROOT } from "./bundle.ts";

/**
 * A module of Node's takes milliseconds to load: HTTP 12, cryptography 16. What this gives in its place loads it when one of
 * its exports is used for the first time.
 */
export const lazyBuiltins: Plugin = {
  name: "lazy-builtins",
  setup(bundler) {
    bundler.onResolve({ filter: /^node:/ }, ({ path: name, kind }) =>
      kind === "import-statement" ? { path: name, namespace: "lazy" } : undefined,
    );
    bundler.onLoad({ filter: /.*/, namespace: "lazy" }, ({ path: name }) => ({
      contents: standInFor(name),
    }));
  },
};

function standInFor(name: string): string {
  const builtin: unknown = process.getBuiltinModule(name);
  const load = `process.getBuiltinModule(${JSON.stringify(name)})`;
  // node:stream is a class, by which packages know their streams, and node:process has methods of its class. These are loaded at
  // every start anyway.
  if (Object.getPrototypeOf(builtin) !== Object.prototype) return `module.exports = ${load};`;
  // On the prototype, because esbuild copies the own properties for each importing file.
  return `let loaded;
module.exports = Object.create(exports);
for (const name of ${JSON.stringify(Object.getOwnPropertyNames(builtin))})
  Object.defineProperty(exports, name, {
    enumerable: true,
    get: () => (loaded ??= ${load})[name],
  });`;
}

/** Parts of packages that the broker never calls: pushed metrics, summaries, exemplars, and pino's own destinations and redaction. */
export const withoutUnused: Plugin = {
  name: "without-unused",
  setup(bundler) {
    const unused =
      /\/(prom-client\/lib\/(pushgateway|summary|cluster)|pino\/lib\/(transport|multistream)|(on-exit-leak-free|@pinojs\/redact)\/index)\.js$/;
    bundler.onLoad({ filter: unused }, () => ({ contents: "" }));
    bundler.onLoad({ filter: /\/@opentelemetry\/api\// }, () => ({ contents: "" }));
    bundler.onLoad({ filter: /\/sonic-boom\/index\.js$/ }, () => ({
      contents: "module.exports = class {};",
    }));
    // Only a transport needs the callers' names. For the stack trace, V8 would index every line of the script.
    bundler.onLoad({ filter: /\/pino\/lib\/caller\.js$/ }, () => ({
      contents: "module.exports = () => [];",
    }));
    // pino needs `worker_threads` only for its own destinations.
    bundler.onLoad({ filter: /\/pino\/lib\/tools\.js$/ }, ({ path }) => ({
      contents: readFileSync(path, "utf8").replace(/require\('worker_threads'\)/, "{}"),
    }));
    // Evaluated at the first scrape.
    bundler.onLoad({ filter: /\/prom-client\/lib\/defaultMetrics\.js$/ }, ({ path }) => ({
      contents: `module.exports = (config) => { const module = {};\n${readFileSync(path, "utf8")}\nmodule.exports(config); };`,
    }));
  },
};

/** Lets esbuild drop the API's schemas that a script does not use: a broker parses no answers. Building a schema has no other effect. */
export const pureSchemas: Plugin = {
  name: "pure-schemas",
  setup(bundler) {
    bundler.onLoad({ filter: /\/api\/[\w-]+\.ts$/ }, ({ path }) => {
      if (dirname(path) !== join(ROOT, "api")) return undefined;
      const contents = readFileSync(path, "utf8").replaceAll(/\bz\.\w+\(/g, "/* @__PURE__ */ $&");
      return { contents, loader: "ts" };
    });
  },
};

/**
 * esbuild wraps each module as `{ "core/time.ts"() { … } }`. V8 makes a hidden class for each such key, and searches all earlier
 * ones first. One key for all, padded to the same length, avoids that.
 */
export const withoutModuleNames = (code: string): string =>
  code.replaceAll(/(?<=__(?:esm|commonJS)\(\{\s*)"[^"\n]{4,}"/g, (key) =>
    "init".padEnd(key.length),
  );
