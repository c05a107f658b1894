// YAML request bodies: limits apply before parsing, and no document is dropped.

import { expect, test } from "vitest";
import { parseYaml } from "#serve/http/yaml-text.ts";

// Each text ends in a syntax error, so the message shows that the parser never ran.
test.each([
  ["flow lists", "[".repeat(8_000)],
  ["flow maps", "{a: ".repeat(4_000)],
  ["block lists", "- ".repeat(8_000)],
  ["explicit keys", "? ".repeat(8_000)],
  ["keys on one line", "a: ".repeat(5_000)],
  ["indentation", Array.from({ length: 100 }, (_, depth) => `${" ".repeat(depth)}a:\n`).join("")],
])("nesting by %s is refused before parsing", (_name, text) => {
  expect(() => parseYaml(`${text}"`)).toThrow("nested more than 64 deep");
});

test("long lists, and brackets in text, are not nesting", () => {
  const brackets = "[".repeat(100);
  const text = `---\n# ${brackets}\na: "${brackets}"\nb:\n${"- c: |\n    [[\n  d: yes\n".repeat(100)}---\n`;
  expect(parseYaml(text).value).toEqual({
    a: brackets,
    b: Array.from({ length: 100 }, () => ({ c: "[[\n", d: true })),
  });
});

test("a second document is refused", () => {
  expect(() => parseYaml("a: 1\n---\nb: 2\n")).toThrow("several YAML documents");
});

test("the largest pool fits the token limit; longer lists and collections as keys are refused", () => {
  expect(parseYaml("    - 10.0.0.1\n".repeat(1_024 + 64)).value).toHaveLength(1_088);
  expect(() => parseYaml(`[${"a,".repeat(4_000)}]`)).toThrow("YAML limit");
  expect(() => parseYaml("? {{{a}}}")).toThrow("not valid YAML");
});

const addresses = Array.from({ length: 1_024 }, (_, index) => `10.0.${index >> 8}.${index % 256}`);
const projects = Array.from({ length: 256 }, (_, index) => `team-${index}`);

test.each([
  [
    "a comment on each line",
    addresses
      .slice(0, 900)
      .map((ip) => `- ${ip} # a\n`)
      .join(""),
  ],
  [
    "two full lists",
    `addresses: [${addresses.join(", ")}]\nallowedProjects: [${projects.join(", ")}]`,
  ],
  ["empty lines", `addresses:\n${addresses.map((ip) => `  - ${ip}\n\n`).join("")}`],
])("a large pool with %s is limited only by the 16 KiB", (_name, text) => {
  expect(text.length).toBeLessThanOrEqual(16_384);
  expect(JSON.stringify(parseYaml(text).value)).toContain(addresses[899]);
});
