// Every link and every page that a message names exists, and every page has a link to it.

import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { expect, test } from "vitest";
import { manualFiles } from "#packaging/documents.ts";

const ROOT = resolve(import.meta.dirname, "..");
const find = (...patterns: string[]) =>
  globSync(patterns, { cwd: ROOT, exclude: ["node_modules", "dist"] });
const read = (path: string) => readFileSync(resolve(ROOT, path), "utf8");
/** Messages, help texts and units of releases up to 0.3.0 name these pages. */
const NAMED_BY_RELEASES =
  "api cli cluster config errors from-go gke hypervisors install kubernetes migration node-failure operate packets pools routed-networks store-reference troubleshooting upgrade volcengine";
const isPointer = (page: string) => read(page).includes("This page is now [");
const anchorsOf = (path: string) =>
  Array.from(read(path).matchAll(/^#+ (.*)$/gm), ([, title = ""]) =>
    title
      .toLowerCase()
      .replaceAll(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );

test("every link leads to a file and heading that exist", () => {
  const broken = find("**/*.md").flatMap((page) =>
    [...read(page).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)\s]+))?\)/g)].flatMap(
      ([link, file, anchor]) => {
        const target = file ? resolve(ROOT, dirname(page), file) : resolve(ROOT, page);
        return existsSync(target) && (!anchor || anchorsOf(target).includes(anchor))
          ? []
          : `${page} ${link}`;
      },
    ),
  );
  expect(broken).toEqual([]);
});

test("code, units and alerts name only pages that exist", () => {
  const missing = find("**/*.{ts,tsx,yaml,service,sh}").flatMap((file) =>
    (read(file).match(/\bdocs\/(?:reference\/)?[a-z\d-]+\.md/g) ?? [])
      .filter((page) => !existsSync(resolve(ROOT, page)))
      .map((page) => `${file} ${page}`),
  );
  expect(missing).toEqual([]);
});

test("every page that a release names is still there, also in the installed manual", () => {
  const installed = manualFiles();
  expect(NAMED_BY_RELEASES.split(" ").filter((page) => !installed.has(`${page}.md`))).toEqual([]);
});

test("today's messages name no page that only points to another", () => {
  const pointers = find("docs/*.md").filter(isPointer);
  expect(pointers).toContain("docs/cli.md");
  const stale = find("**/*.{ts,tsx,yaml,service}")
    .filter((file) => !file.startsWith("test/"))
    .filter((file) => {
      const text = read(file);
      return pointers.some((page) => text.includes(page));
    });
  expect(stale).toEqual([]);
});

test("every link and picture of the installed manual leads to an installed file", () => {
  const files = manualFiles();
  const exists = (name: string) =>
    files.has(name) || [...files.keys()].some((other) => other.startsWith(`${name}/`));
  const broken = [...files]
    .filter(([name]) => name.endsWith(".md"))
    .flatMap(([page, text]) =>
      [...text.toString().matchAll(/(?:\]\(|<img src=")(?!https?:)([^)#\s"]+)/g)]
        .filter(([, file = ""]) => !exists(join(dirname(page), file)))
        .map(([link]) => `${page} ${link}`),
    );
  expect(broken).toEqual([]);
});

test("the README links every guide, and a guide or the README links every reference page", () => {
  const guides = find("docs/*.md").filter((page) => !isPointer(page));
  expect(guides.filter((page) => !read("README.md").includes(`(${page}`))).toEqual([]);
  const text = ["README.md", ...guides].map(read).join(" ");
  const unlinked = find("docs/reference/*.md").filter(
    (page) => !text.includes(page.replace("docs/", "")),
  );
  expect(unlinked).toEqual([]);
});
