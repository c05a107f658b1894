// Every link and every page that a message names exists, and every page has a link to it.

import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { expect, test } from "vitest";

const ROOT = resolve(import.meta.dirname, "..");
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
    (read(file).match(/\bdocs\/(?:reference\/)?[a-z\d-]+\.md/g) ?? [])
      .filter((page) => !existsSync(resolve(ROOT, page)))
      .map((page) => `${file} ${page}`),
  );
  expect(missing).toEqual([]);
});

test("the README links every guide, and a guide or the README links every reference page", () => {
  const guides = find("docs/*.md");
  expect(guides.filter((page) => !read("README.md").includes(`(${page}`))).toEqual([]);
  const text = ["README.md", ...guides].map(read).join(" ");
  const unlinked = find("docs/reference/*.md").filter(
    (page) => !text.includes(page.replace("docs/", "")),
  );
  expect(unlinked).toEqual([]);
});
