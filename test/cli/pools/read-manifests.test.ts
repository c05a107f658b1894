// Manifests from files, folders and standard input, and what is said of those that are none.

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseManifests, readManifests } from "#cli/pools/read-manifests.ts";
import { savedForms } from "#test/kit/saved-forms.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const pool = (name: string) =>
  `apiVersion: ipam.cocoonstack.io/v1alpha1\nkind: IPPool\nmetadata: { name: ${name} }\n`;
const names = (manifests: ReturnType<typeof parseManifests>) =>
  manifests.map(({ place, object }) => [place, object.metadata.name]);

test("documents, lists and JSON are read in their order, each with its place", () => {
  const list = `apiVersion: v1\nkind: List\nitems: [${JSON.stringify({ apiVersion: "a/v1", kind: "IPPool", metadata: { name: "c" } })}]\n`;
  expect(
    names(parseManifests(`# none\n---\n${pool("a")}---\n${pool("b")}---\n${list}`, "f")),
  ).toEqual([
    ["f, document 1", "a"],
    ["f, document 2", "b"],
    ["f, document 3, item 1", "c"],
  ]);
  expect(
    names(parseManifests(`{"apiVersion":"a/v1","kind":"K","metadata":{"name":"j"}}`, "f")),
  ).toEqual([["f", "j"]]);
});

test("a folder is its manifests by name, and nothing else", async () => {
  await using folder = await temporaryFolder();
  await mkdir(join(folder.path, "c.yaml"));
  await writeFile(join(folder.path, "b.yml"), pool("b"));
  await writeFile(
    join(folder.path, "a.json"),
    JSON.stringify(parseManifests(pool("a"), "")[0]?.object),
  );
  await writeFile(join(folder.path, "README"), "no manifest");
  await expect(readManifests([folder.path])).rejects.toThrow("c.yaml: it is not a regular file");
  const found = await readManifests([join(folder.path, "b.yml"), join(folder.path, "a.json")]);
  expect(found.map(({ object }) => object.metadata.name)).toEqual(["b", "a"]);
  await expect(readManifests([join(folder.path, "none.yaml")])).rejects.toThrow("no such file");
});

const bomb = `a: &a [x, x, x, x, x, x, x, x, x, x]\nb: &b [*a, *a, *a, *a, *a, *a, *a, *a, *a, *a]\nc: &c [*b, *b, *b, *b, *b, *b, *b, *b, *b, *b]\nd: &d [${"*c, ".repeat(10)}]\ne: [${"*d, ".repeat(10)}]\n`;

test.each([
  ["metadata: {}", "apiVersion is missing"],
  [`${pool("a")}kind: IPClaim\n`, "unique"],
  [pool("[1]"), "metadata.name is missing or not a string"],
  ["a: [", "f: "],
  [bomb, "f: Excessive alias count"],
  ["text", "not a YAML or JSON object"],
])("%j is refused with its place", (text, message) => {
  expect(() => parseManifests(text, "f")).toThrow(message);
});

test.each(savedForms(`${pool("no")}spec: { <<: { cidr: 10.0.0.0/24 }, autoAssign: yes }\n`))(
  "merge keys and YAML 1.1 booleans are read from %s",
  async (_name, bytes) => {
    await using folder = await temporaryFolder();
    await writeFile(join(folder.path, "a.yaml"), bytes);
    expect(await readManifests([folder.path])).toMatchObject([
      { object: { metadata: { name: "no" }, spec: { cidr: "10.0.0.0/24", autoAssign: true } } },
    ]);
  },
);

test("JSON objects in a row are read, also a list of 200,000", async () => {
  await using folder = await temporaryFolder();
  const object = { apiVersion: "a/v1", kind: "K", metadata: { name: '"}' } };
  const list = { kind: "List", items: Array.from({ length: 200_000 }, () => object) };
  await writeFile(join(folder.path, "a.json"), JSON.stringify(object) + JSON.stringify(list));
  expect((await readManifests([folder.path])).length).toBe(200_001);
});
