// The manual stays short, and every link and every page that a message names exists.

import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { expect, test } from "vitest";

const ROOT = resolve(import.meta.dirname, "..");
const GENERATED = /\/(api|cli|config|errors|events|metrics|socket-api)\.md$/;
const find = (...patterns: string[]) =>
  globSync(patterns, { cwd: ROOT, exclude: ["node_modules", "dist"] });
const read = (path: string) => readFileSync(resolve(ROOT, path), "utf8");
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
  const missing = find("**/*.{ts,yaml,service,sh}").flatMap((file) =>
    (read(file).match(/\bdocs\/[a-z-]+\.md/g) ?? [])
      .filter((page) => !existsSync(resolve(ROOT, page)))
      .map((page) => `${file} ${page}`),
  );
  expect(missing).toEqual([]);
});

test("the README links every page, and the written pages have at most 24,000 words", () => {
  const pages = find("docs/*.md");
  expect(pages.filter((page) => !read("README.md").includes(`(${page}`))).toEqual([]);
  const text = ["README.md", ...pages.filter((page) => !GENERATED.test(page))].map(read).join(" ");
  // A table's borders and a list's dashes are no words.
  expect(text.split(/\s+/).filter((word) => /\w/.test(word)).length).toBeLessThanOrEqual(24_000);
});
