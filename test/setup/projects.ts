// Assigns every test file to exactly one vitest project. test.sh runs the projects of each make target.

import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { FEATURE_PATHS } from "./feature-paths.ts";

const ROOT = resolve(import.meta.dirname, "../..");

/** Folders of system tests. They need root, and change only their own namespaces, disks and processes. */
const SYSTEM_FOLDERS: readonly string[] = [
  "bench",
  "cloud-e2e",
  "conformance",
  "containerd",
  "crash",
  "durability",
  "e2e",
  "faults",
  "fuzz",
  "go-version",
  "kit",
  "packaging",
  "remedies",
  "stores",
  "system",
  "torture",
  "traffic",
  "upgrade",
  "vm",
  "web",
];
/** Long tests that look at the whole machine, or need all of it. */
const LONG_ALONE_FILES: readonly string[] = ["bench-alone", "demos", "fresh-machine"].map(
  (name) => `test/long/${name}.test.ts`,
);

export type Project =
  | "unit"
  | "unit-isolated"
  | "unit-mocked"
  | "quick"
  | "slow"
  | "alone"
  | "kubernetes"
  | "long"
  | "long-alone";

export const QUICK_FILES: readonly string[] = Object.values(FEATURE_PATHS).flatMap((names) =>
  names.map((name) => `test/${name}.test.ts`),
);

export function filesByProject(): ReadonlyMap<Project, string[]> {
  return Map.groupBy(globSync("test/**/*.test.ts", { cwd: ROOT }), projectOf);
}

function projectOf(file: string): Project {
  const [, folder = ""] = file.split("/");
  if (folder === "conformance" || QUICK_FILES.includes(file)) return "quick";
  if (SYSTEM_FOLDERS.includes(folder)) return "slow";
  // The demo's test compares the whole machine, so nothing may run beside it.
  if (folder === "demo") return "alone";
  if (folder === "kubernetes") return "kubernetes";
  if (LONG_ALONE_FILES.includes(file)) return "long-alone";
  // test/clouds tests the fake clouds themselves.
  if (folder === "long" || folder === "clouds") return "long";
  const source = readFileSync(join(ROOT, file), "utf8");
  if (/\bvi\.(?:mock|doMock|hoisted|resetModules)\(/.test(source)) return "unit-mocked";
  // Commands listen for signals, and `vi` replaces clocks and variables. Neither may reach another file.
  return folder === "cli" || /\bvi\./.test(source) ? "unit-isolated" : "unit";
}
