// The generated pages are current, and every command explains itself.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { fullName } from "#cli/named-command.ts";
import { helpNotes, leafCommands } from "#reference/cli.ts";
import { referencePages } from "#reference/main.ts";

test.each(Object.entries(await referencePages()))(
  "docs/reference/%s is current (npm run docs)",
  (name, text) => {
    expect(readFileSync(new URL(`../../docs/reference/${name}`, import.meta.url), "utf8")).toBe(
      text,
    );
  },
);

test.each(leafCommands().map((command) => [fullName(command), command]))(
  "%s has examples and describes its flags",
  (name, command) => {
    expect(helpNotes(command)).toMatch(new RegExp(`Examples:\\n  .*${name}`));
    for (const option of command.options) expect(option.description, option.flags).not.toBe("");
  },
);
