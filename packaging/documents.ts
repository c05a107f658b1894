// Fills dist/share with the manual, the example files, the man page and the shell completions.

import { execFileSync } from "node:child_process";
import { globSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { put } from "./tree.ts";

const ROOT = join(import.meta.dirname, "..");
const SHARE = join(ROOT, "dist/share");
const SOURCES = [
  "{README,CHANGELOG,SECURITY}.md",
  "docs/**",
  "deploy/**",
  "packaging/*.{yaml,json}",
  "packaging/libvirt-hook",
];

export function writeDocuments(): void {
  const folder = join(SHARE, "doc/cocoon-net");
  rmSync(folder, { recursive: true, force: true });
  for (const source of globSync(SOURCES, { cwd: ROOT })) {
    if (!statSync(join(ROOT, source)).isFile()) continue;
    const content = readFileSync(join(ROOT, source));
    // docs/ and packaging/ become one folder, and the links between them follow.
    const name = source.replace(/^(docs|packaging)\//, "");
    const isPage = /^(reference\/)?[^/]+\.md$/.test(name);
    put(join(folder, name), isPage ? withFlatLinks(name, content.toString()) : content, 0o644);
  }
  execFileSync(process.execPath, [join(ROOT, "reference/shared-files.ts"), SHARE], {
    env: { NODE_COMPILE_CACHE: join(ROOT, "node_modules/.cache/node") },
    stdio: "inherit",
  });
}

function withFlatLinks(name: string, text: string): string {
  return name.startsWith("reference/")
    ? text.replaceAll(/\]\(\.\.\/\.\.\/(packaging\/)?/g, "](../")
    : text.replaceAll(/\]\((\.\.\/)?(docs\/|packaging\/)?/g, "](");
}
