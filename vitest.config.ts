// How each project's tests run. test/setup/projects.ts assigns the files. A project of system tests runs one file at a time;
// test/setup/test.sh runs several jobs at once, each with its own processes, mounts and namespaces.
import { defineConfig } from "vitest/config";
import { type Project, filesByProject } from "#test/setup/projects.ts";
import { SummaryReporter } from "#test/setup/summary-reporter.ts";

/** Node keeps here what it has compiled: tests start it many hundred times, mostly from sources. */
process.env["NODE_COMPILE_CACHE"] ??= `${import.meta.dirname}/node_modules/.cache/node`;

/** These end what hangs; a machine that does ten other things stays below them, and `waitFor` says before what it misses. */
const UNIT_LIMIT_MS = 300_000;
const SYSTEM_LIMIT_MS = 900_000;
const LONG_LIMIT_MS = 3_600_000;
const POLL = { poll: { timeout: 120_000 } };
/** Most conditions of system tests start a program. Asking every 50 ms, the default, would keep a processor busy. */
const SYSTEM_POLL = { poll: { ...POLL.poll, interval: 250 } };

/** Node loads the sources itself, and all jobs share its compile cache. Only `vi.mock` needs Vite's slower module runner. */
const NATIVE_MODULES = { viteModuleRunner: false, nodeLoader: false };

const files = filesByProject();

/** The files of "unit" share a worker, which loads the product's modules once. */
function unit(name: Project) {
  return {
    test: {
      name,
      include: files.get(name) ?? [],
      isolate: name !== "unit",
      experimental: name === "unit-mocked" ? {} : NATIVE_MODULES,
      setupFiles: ["./test/setup/zod-messages.ts"],
      pool: "threads" as const,
      maxWorkers: "100%",
      testTimeout: UNIT_LIMIT_MS,
      hookTimeout: UNIT_LIMIT_MS,
      expect: POLL,
      sequence: { groupOrder: 0 },
    },
  };
}

/** Tests of which one file runs at a time. */
function oneByOne(name: Project, setting: { readonly limit: number; readonly order: number }) {
  return {
    test: {
      name,
      include: files.get(name) ?? [],
      experimental: NATIVE_MODULES,
      globalSetup: ["./test/setup/real-machine.ts"],
      pool: "forks" as const,
      fileParallelism: false,
      testTimeout: setting.limit,
      hookTimeout: setting.limit,
      expect: SYSTEM_POLL,
      sequence: { groupOrder: setting.order },
    },
  };
}

export default defineConfig({
  test: {
    globalSetup: ["./test/setup/own-network.ts"],
    reporters: ["default", new SummaryReporter()],
    projects: [
      unit("unit"),
      unit("unit-isolated"),
      unit("unit-mocked"),
      oneByOne("quick", { limit: SYSTEM_LIMIT_MS, order: 1 }),
      oneByOne("slow", { limit: SYSTEM_LIMIT_MS, order: 2 }),
      oneByOne("alone", { limit: SYSTEM_LIMIT_MS, order: 3 }),
      oneByOne("kubernetes", { limit: SYSTEM_LIMIT_MS, order: 4 }),
      oneByOne("long", { limit: LONG_LIMIT_MS, order: 5 }),
      oneByOne("long-alone", { limit: LONG_LIMIT_MS, order: 6 }),
    ],
  },
});
