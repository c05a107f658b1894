// Where the build finds QuickJS, and what it builds when no mirror has it. The mirrors are local folders.

import { cpSync, globSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { QUICKJS_VERSION, download } from "#packaging/quickjs-source.ts";
import { put } from "#packaging/tree.ts";
import { attempt, run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const CHECKOUT = resolve(import.meta.dirname, "../..");
const ARCHIVE = `q/quickjs/quickjs_${QUICKJS_VERSION.replaceAll("-", ".")}.orig.tar.xz`;

/** Makes `source` the only line in apt's sources. */
function useSource(folder: string, source: string): void {
  put(join(folder, "sources.list"), `deb ${source}\n`, 0o644);
  put(join(folder, "apt.conf"), `Dir::Etc "${folder}";\nDir::Etc::Parts "/dev/null";\n`, 0o644);
  vi.stubEnv("APT_CONFIG", join(folder, "apt.conf"));
  onTestFinished(() => void vi.unstubAllEnvs());
}

test.each([
  ["Debian", "main", "file:FOLDER/mirror bookworm main"],
  ["Debian's cloud images", "main", "mirror+file://FOLDER/mirrors.list trixie main"],
  ["Ubuntu", "universe", "file:FOLDER/mirror/ noble main restricted universe"],
])("the archive comes from the mirror of %s", async (_name, component, source) => {
  await using folder = await temporaryFolder();
  put(join(folder.path, "mirror/pool", component, ARCHIVE), "sources", 0o644);
  put(join(folder.path, "mirrors.list"), `file:${folder.path}/mirror\n`, 0o644);
  useSource(folder.path, source.replace("FOLDER", folder.path));
  expect(readFileSync(download(join(folder.path, "found")), "utf8")).toBe("sources");
});

test("without the archive, the build warns and makes the plugin for Node", async () => {
  await using folder = await temporaryFolder();
  useSource(folder.path, `file:${folder.path}/mirror noble main`);
  // A clone with the packages of this one, but without its cache.
  const clone = join(folder.path, "clone");
  const isSource = (path: string) => !/^(\..*|node_modules|dist|test)$/.test(basename(path));
  for (const name of globSync("*", { cwd: CHECKOUT }).filter(isSource))
    cpSync(join(CHECKOUT, name), join(clone, name), { recursive: true });
  mkdirSync(join(clone, "node_modules"));
  for (const name of globSync("node_modules/{*,.bin}", { cwd: CHECKOUT }))
    symlinkSync(join(CHECKOUT, name), join(clone, name));

  const { code, stderr } = await attempt([process.execPath, "build.ts"], { cwd: clone });
  expect(code, stderr).toBe(0);
  expect(stderr).toMatch(/warning: dist\/cocoon-ipam runs on Node.*QUICKJS_ARCHIVE/s);
  expect(
    await run([join(clone, "dist/cocoon-ipam")], { env: { CNI_COMMAND: "VERSION" }, input: "" }),
  ).toContain("supportedVersions");
});
