// Fills dist/share with the manual, the example files, the man page and the shell completions.

import { execFileSync } from "node:child_process";
import { globSync, readFileSync, rmSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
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

/** docs/ and packaging/ become one folder. */
const installedName = (source: string): string => source.replace(/^(docs|packaging)\//, "");

/** The content of each file of the installed manual, by its name there. */
export function manualFiles(): ReadonlyMap<string, string | Buffer> {
  const sources = globSync(SOURCES, { cwd: ROOT });
  return new Map(
    sources
      .filter((source) => statSync(join(ROOT, source)).isFile())
      .map((source) => {
        const content = readFileSync(join(ROOT, source));
        return [
          installedName(source),
          source.endsWith(".md")
            ? withInstalledLinks(source, content.toString(), sources)
            : content,
        ];
      }),
  );
}

export function writeDocuments(): void {
  const folder = join(SHARE, "doc/cocoon-net");
  rmSync(folder, { recursive: true, force: true });
  for (const [name, content] of manualFiles()) put(join(folder, name), content, 0o644);
  execFileSync(process.execPath, [join(ROOT, "reference/shared-files.ts"), SHARE], {
    env: { NODE_COMPILE_CACHE: join(ROOT, "node_modules/.cache/node") },
    stdio: "inherit",
  });
}

/** Points links and pictures at the installed files. A link to a file that is not installed becomes text. */
function withInstalledLinks(page: string, text: string, sources: readonly string[]): string {
  const targetOf = (path: string): string => join(dirname(page), path).replace(/\/$/, "");
  const installed = (path: string): string =>
    relative(dirname(installedName(page)), installedName(targetOf(path)));
  return text
    .replaceAll(
      /\[([^\]]*)\]\((?!https?:)([^)#\s]+)([^)\s]*)\)/g,
      (_, label: string, path: string, anchor: string) =>
        sources.includes(targetOf(path))
          ? `[${label}](${installed(path)}${anchor})`
          : `${label} (\`${targetOf(path)}\` in the source)`,
    )
    .replaceAll(/(?<=<img src=")[^"]+/g, installed);
}
