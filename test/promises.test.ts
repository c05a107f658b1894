// test/promises.md and the tests speak of the same promises: each is named by a test, and none is named that is not there.

import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";

const ROOT = resolve(import.meta.dirname, "..");
const PAGE = "test/promises.md";
const NUMBER = /\b(?:NODE|CLOUD|CNI|DHCP)-\d+\b/g;

const promises = read(PAGE).flatMap(({ text }) =>
  [...text.matchAll(/^\| ([A-Z]+-\d+) \|/gm)].map(([, number = ""]) => number),
);

test("every number stands for one promise", () => {
  expect(promises.length).toBeGreaterThan(0);
  expect(promises).toEqual([...new Set(promises)]);
});

test("every promise is named by a test", () => {
  const named = new Set(read("test/**/*.ts").flatMap(({ text }) => text.match(NUMBER) ?? []));
  expect(promises.filter((number) => !named.has(number))).toEqual([]);
});

test("every number that is named stands on the page", () => {
  const files = read(
    "{api,bench,broker,cli,config,conflist,core,docs,plugin,provision,state,test}/**/*.{ts,md}",
  );
  const unknown = files.flatMap(({ path, text }) =>
    (text.match(NUMBER) ?? [])
      .filter((number) => !promises.includes(number))
      .map((number) => `${path}: ${number}`),
  );
  expect(unknown).toEqual([]);
});

function read(pattern: string): { path: string; text: string }[] {
  return globSync(pattern, { cwd: ROOT }).map((path) => ({
    path,
    text: readFileSync(join(ROOT, path), "utf8"),
  }));
}
