// The rules of the house held against every source file, with planted violations that prove they bite.

import { readFileSync, readdirSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { MAX_BROKER_FILES, type Source, importsOf, roomsOf, violations } from "./house-rules.ts";

const root = new URL("../", import.meta.url);
const textOf = (path: string): string => readFileSync(new URL(path, root), "utf8");
const rooms = roomsOf(textOf("test/folders.md"));
/** Not ours, or made by a build. */
const foreign = /^(node_modules|dist|\.[^/]+)(\/|$)/;

function readSources(): Source[] {
  return readdirSync(root)
    .filter((name) => !foreign.test(name))
    .flatMap((name) =>
      name.endsWith(".ts")
        ? [name]
        : name.includes(".") || name === "LICENSE" || name === "Makefile"
          ? []
          : readdirSync(new URL(name, root), { recursive: true, encoding: "utf8" }).map(
              (path) => `${name}/${path}`,
            ),
    )
    .filter((path) => path.endsWith(".ts"))
    .map((path) => ({ path, text: textOf(path) }));
}

function declaredPackages(): Set<string> {
  const { devDependencies }: { devDependencies: object } = JSON.parse(textOf("package.json"));
  return new Set(Object.keys(devDependencies));
}

describe("the house", () => {
  it("was really read", () => {
    const sources = readSources();
    const places = rooms.flatMap(({ name, may }) => [
      name,
      ...may.filter((word) => /^\w+\/\w/.test(word)),
    ]);
    const empty = places.filter((place) => !sources.some(({ path }) => path.startsWith(place)));
    expect(empty).toEqual([]);
    expect(rooms.length).toBeGreaterThan(20);
    expect(sources.flatMap(({ text }) => importsOf(text)).length).toBeGreaterThan(sources.length);
  });

  it("keeps the table of rooms, has no circles, and every file has its shape", () => {
    expect(violations(readSources(), rooms, declaredPackages())).toEqual([]);
  });
});

const head = "// What this file is for.\n";
const declared = new Set(["zod", "koffi"]);
const check = (...sources: readonly Source[]) => violations(sources, rooms, declared);

describe("a planted violation is found", () => {
  it.each([
    ["core/x.ts", 'import { readFileSync } from "node:fs";', "core may not"],
    ["core/x.ts", 'import { z } from "zod";', "core may not"],
    ["core/x.ts", 'import type { A } from "#config/load.ts";', "core may not"],
    ["core/x.ts", 'import {\n  type A,\n  b,\n} from "#config/load.ts";', "core may not"],
    ["core/x.ts", 'const later = await import("node:fs");', "core may not"],
    ["core/x.ts", 'import { pause } from "#io/wait.ts";', "core may not"],
    ["core/address/x.ts", 'import type { A } from "#core/errors.ts";', "core/address may not"],
    ["core/x.ts", "export const now = () => Date.now();", "uses Date"],
    ["core/x.ts", "export const now = () => new Date();", "uses"],
    ["core/x.ts", "export const roll = () => Math.random();", "uses Math.random"],
    ["core/x.ts", "setTimeout(() => undefined, 1);", "uses setTimeout"],
    ["core/x.ts", 'export const home = process.env["HOME"];', "uses process"],
    ["broker/dhcp/x.ts", 'import { createSocket } from "node:dgram";', "broker/dhcp may not"],
    ["broker/node/x.ts", 'import { a } from "#broker/linux/links.ts";', "broker/node may not"],
    ["broker/stores/x.ts", 'import { a } from "#config/load.ts";', "broker/stores may not"],
    ["broker/cni/x.ts", 'import koffi from "koffi";', "broker/cni may not"],
    ["broker/leasing/x.ts", 'import { a } from "#broker/stores/spool.ts";', "leasing may not"],
    ["broker/leasing/x.ts", 'import { a } from "#broker/start/open.ts";', "broker/leasing may not"],
    ["broker/task.ts", 'import { a } from "#broker/linux/links.ts";', "broker may not"],
    ["plugin/x.ts", 'import { a } from "#core/errors.ts";', "plugin may not"],
    ["plugin/x.ts", 'import { connect } from "node:net";', "plugin may not"],
    ["conflist/x.ts", 'import koffi from "koffi";', "conflist may not"],
    ["provision/gke/x.ts", 'import { a } from "#provision/volcengine/api.ts";', "gke may not"],
    ["provision/x.ts", 'import { a } from "#config/load.ts";', "provision may not"],
    ["packaging/x.ts", 'import { a } from "#core/errors.ts";', "packaging may not"],
    ["cli/x.ts", 'import { a } from "#broker/leasing/writer.ts";', "cli may not"],
    ["cli/commands/x.ts", 'import { a } from "../main.ts";', "write #room/file.ts"],
    ["broker/x.ts", 'import { a } from "./dhcp/server.ts";', "write #room/file.ts"],
    ["broker/x.ts", 'import { a } from "./lease";', "name the file with its ending"],
    ["broker/x.ts", 'import { readFileSync } from "fs";', "write node:fs"],
    ["test/x.test.ts", 'import { a } from "left-pad";', "package.json does not declare it"],
    ["attic/x.ts", "export const a = 1;", "lies in no room"],
    ["broker/x.ts", "export default 1;", "default export"],
    ["broker/index.ts", "export const a = 1;", "is a barrel"],
    ["broker/x.ts", 'export * from "./lease.ts";', "is a barrel"],
    ["broker/x.ts", 'export { a } from "./lease.ts";', "is a barrel"],
    ["broker/utils.ts", "export const a = 1;", "named after nothing"],
    ["broker/LeaseTable.ts", "export const a = 1;", "kebab-case"],
  ])("%s: %s", (path, text, what) => {
    const found = check({ path, text: head + text });
    expect(found).toHaveLength(1);
    expect(found[0]).toContain(what);
  });

  it("in a file without its opening comment", () => {
    expect(check({ path: "core/x.ts", text: "export const a = 1;" })).toEqual([
      "core/x.ts does not begin with a comment that says what it is for",
    ]);
  });

  it("in a circle, of which one arrow is a type", () => {
    const found = check(
      { path: "core/a.ts", text: `${head}import { b } from "./b.ts";` },
      { path: "core/b.ts", text: `${head}import { c } from "#core/ledger/c.ts";` },
      { path: "core/ledger/c.ts", text: `${head}import type { A } from "#core/a.ts";` },
    );
    expect(found).toEqual(["import circle: core/a.ts > core/b.ts > core/ledger/c.ts > core/a.ts"]);
  });

  it("in a crowd at the broker's root", () => {
    const paths = Array.from({ length: MAX_BROKER_FILES + 1 }, (_, index) => `broker/x${index}.ts`);
    expect(check(...paths.map((path) => ({ path, text: head })))).toEqual([
      `broker/ has ${paths.length} loose files, more than ${MAX_BROKER_FILES}`,
    ]);
  });
});

describe("nothing is found", () => {
  it.each([
    [
      "core/x.ts",
      'import { a } from "./y.ts";\n// The Date. of process( comes from outside.\nexport const text = "process.exit()";',
    ],
    ["broker/start/open.ts", 'import { b } from "#broker/linux/links.ts";'],
    [
      "broker/main.ts",
      'import { a } from "#broker/start/open.ts";\nimport type { B } from "#config/load.ts";',
    ],
    ["broker/linux/x.ts", 'import koffi from "koffi";\nimport { join } from "node:path";'],
    ["cli/x.ts", 'import { a } from "#api/client.ts";\nimport { b } from "./output.ts";'],
    ["test/x.test.ts", 'import { a } from "#broker/stores/spool.ts";\nimport "zod/mini";'],
  ])("in %s", (path, text) => {
    expect(check({ path, text: head + text })).toEqual([]);
  });
});
