// Which tests run how. Unit tests run side by side. System tests (namespaces, runtimes, guests) run one file of a folder at a
// time; test/setup/test.sh runs several folders at once, each with its own processes, mounts and namespaces.
import { defineConfig } from "vitest/config";
import { SummaryReporter } from "#test/setup/summary-reporter.ts";
import { unitFiles } from "#test/setup/unit-files.ts";

/** Folders of tests that change only their own namespaces, disks and processes. They need root and Linux. */
const LANES = {
  "lane-one": ["bench", "cloud-e2e", "packaging", "stores", "traffic", "vm", "web"],
  "lane-two": ["conformance", "containerd", "e2e", "kit", "system", "upgrade"],
  "lane-three": ["crash", "durability", "faults", "fuzz", "go-version", "remedies", "torture"],
} as const;
/** Folders of tests that look at the whole machine: nothing may run beside them. */
const ALONE_FOLDERS = ["demo"];
/** Folders of tests that take too long for `make test`, or that test the fake clouds themselves; `make test-full` runs them. */
const LONG_FOLDERS = ["long", "clouds"];
/** Long tests that look at the whole machine, or need all of it. */
const LONG_ALONE_FILES = ["bench-alone", "demos", "fresh-machine"].map(
  (name) => `test/long/${name}.test.ts`,
);
/** Folders of tests that need Kubernetes programs, which apt does not have; `make test-kubernetes` runs them. */
const KUBERNETES_FOLDERS = ["kubernetes"];

/** Node keeps here what it has compiled: tests start it many hundred times, mostly from sources. */
process.env["NODE_COMPILE_CACHE"] ??= `${import.meta.dirname}/node_modules/.cache/node`;

/** These end what hangs; a machine that does ten other things stays below them, and `waitFor` says before what it misses. */
const UNIT_LIMIT_MS = 300_000;
const SYSTEM_LIMIT_MS = 900_000;
const LONG_LIMIT_MS = 3_600_000;
const POLL = { poll: { timeout: 120_000 } };
/** Most conditions of system tests start a program. Asking every 50 ms, the default, would keep a processor busy. */
const SYSTEM_POLL = { poll: { ...POLL.poll, interval: 250 } };

const everyTestOf = (folders: readonly string[]): string[] =>
  folders.map((folder) => `test/${folder}/**/*.test.ts`);

const units = unitFiles(
  everyTestOf([
    ...Object.values(LANES).flat(),
    ...ALONE_FOLDERS,
    ...KUBERNETES_FOLDERS,
    ...LONG_FOLDERS,
  ]),
);

/** Files that are not isolated share a worker, which loads the product's modules once. */
function unit(name: string, { isolate }: { readonly isolate: boolean }) {
  return {
    test: {
      name,
      include: isolate ? units.isolated : units.shared,
      isolate,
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
function oneByOne(
  name: string,
  include: string[],
  setting: { readonly limit: number; readonly order: number; readonly exclude?: string[] },
) {
  return {
    test: {
      name,
      include,
      exclude: setting.exclude ?? [],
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
      unit("unit", { isolate: false }),
      unit("unit-isolated", { isolate: true }),
      oneByOne("lane-one", everyTestOf(LANES["lane-one"]), { limit: SYSTEM_LIMIT_MS, order: 1 }),
      oneByOne("lane-two", everyTestOf(LANES["lane-two"]), { limit: SYSTEM_LIMIT_MS, order: 2 }),
      oneByOne("lane-three", everyTestOf(LANES["lane-three"]), {
        limit: SYSTEM_LIMIT_MS,
        order: 3,
      }),
      oneByOne("alone", everyTestOf(ALONE_FOLDERS), { limit: SYSTEM_LIMIT_MS, order: 4 }),
      oneByOne("kubernetes", everyTestOf(KUBERNETES_FOLDERS), { limit: SYSTEM_LIMIT_MS, order: 5 }),
      oneByOne("long", everyTestOf(LONG_FOLDERS), {
        limit: LONG_LIMIT_MS,
        order: 6,
        exclude: LONG_ALONE_FILES,
      }),
      oneByOne("long-alone", LONG_ALONE_FILES, { limit: LONG_LIMIT_MS, order: 7 }),
    ],
  },
});
