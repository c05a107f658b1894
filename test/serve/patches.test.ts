// Merge patches and JSON patches, kind and hostile.

import { expect, test } from "vitest";
import { jsonPatch } from "#serve/http/json-patch.ts";
import { mergePatch } from "#serve/http/merge-patch.ts";

test.each([
  [{ a: "b" }, { a: "c" }, { a: "c" }],
  [{ a: "b", b: 1 }, { a: null }, { b: 1 }],
  [{ a: ["b"] }, { a: { c: null, d: 1 } }, { a: { d: 1 } }],
  [{ a: { b: "c" } }, { a: { b: "d", c: null } }, { a: { b: "d" } }],
  [["a"], { a: 1 }, { a: 1 }],
  [{ a: 1 }, ["c"], ["c"]],
])("the merge patch of RFC 7396 makes of %j with %j %j", (target, patch, result) => {
  expect(mergePatch(target, patch)).toEqual(result);
});

const target = { "a/b": 1, list: ["x", "y"], deep: { one: { two: 2 } } };

test.each([
  [[{ op: "add", path: "/list/1", value: "n" }], { ...target, list: ["x", "n", "y"] }],
  [[{ op: "add", path: "/list/-", value: "n" }], { ...target, list: ["x", "y", "n"] }],
  [[{ op: "remove", path: "/a~1b" }], { list: target.list, deep: target.deep }],
  [[{ op: "replace", path: "/deep/one", value: null }], { ...target, deep: { one: null } }],
  [[{ op: "move", from: "/list/0", path: "/list/1" }], { ...target, list: ["y", "x"] }],
  [[{ op: "copy", from: "/deep/one/two", path: "/new" }], { ...target, new: 2 }],
  [[{ op: "test", path: "/deep/one", value: { two: 2 } }], target],
  [[{ op: "replace", path: "", value: 7 }], 7],
  // json-p3 removes the field from the original too.
  [
    [
      { op: "copy", from: "/deep/one", path: "/new" },
      { op: "remove", path: "/new/two" },
    ],
    { ...target, new: {} },
  ],
])("the JSON patch %j is followed", (patch, result) => {
  const before = structuredClone(target);
  expect(jsonPatch(target, patch)).toEqual(result);
  expect(target).toEqual(before);
});

test.each([
  ["what is not there", [{ op: "remove", path: "/nothing" }]],
  ["what objects inherit", [{ op: "copy", from: "/constructor", path: "/x" }]],
  // Each of fast-json-patch, rfc6902 and immutable-json-patch accepts at least two of the next four.
  ["an inherited field to remove", [{ op: "remove", path: "/constructor" }]],
  ["a path through an inherited function", [{ op: "add", path: "/toString/x", value: 1 }]],
  ["a move beyond the end of a list", [{ op: "move", from: "/deep", path: "/list/7" }]],
  ["an index with a leading zero", [{ op: "add", path: "/list/01", value: 1 }]],
  // fast-json-patch inserts both at index 0.
  ["an index of 2^32", [{ op: "add", path: "/list/4294967296", value: 1 }]],
  ["an empty index", [{ op: "add", path: "/list/", value: 1 }]],
  ["a prototype", [{ op: "add", path: "/__proto__/polluted", value: 1 }]],
  ["a prototype itself", [{ op: "add", path: "/__proto__", value: {} }]],
  ["a list's length", [{ op: "replace", path: "/list/length", value: 4_294_967_295 }]],
  ["an index behind the end", [{ op: "add", path: "/list/3", value: 1 }]],
  ["a failed test", [{ op: "test", path: "/list/0", value: "y" }]],
  ["a place within what is moved", [{ op: "move", from: "/deep", path: "/deep/one/x" }]],
  ["no operation", [{ op: "burn", path: "/list" }]],
  ["no list", { op: "remove", path: "/list" }],
])("a JSON patch with %s is refused", (_what, patch) => {
  expect(() => jsonPatch(target, patch)).toThrow();
  expect(({} as Record<string, unknown>)["polluted"]).toBeUndefined();
});

test("copies of copies end before they are large", () => {
  const double = { op: "copy", from: "/deep", path: "/deep/more" };
  const patch = Array.from({ length: 60 }, (_, index) => ({ ...double, path: `/deep/n${index}` }));
  expect(() => jsonPatch(target, patch)).toThrow("too much");
});
