// Switches written as the Go version takes them.

import { expect, test } from "vitest";
import { buildProgram } from "#cli/program.ts";
import { withoutSwitchValues } from "#cli/switch-values.ts";
import { processContext } from "#cli/context.ts";
import { runHere } from "./run-here.ts";

const program = () => buildProgram(processContext());

test.each([
  ["--dry-run=true", ["--dry-run"]],
  ["--dry-run=T", ["--dry-run"]],
  ["--dry-run=false", []],
  ["--dry-run=perhaps", ["--dry-run=perhaps"]],
  ["--node-name=true", ["--node-name=true"]],
])("adopt %s", (word, kept) => {
  const argv = ["node", "cocoon-net", "adopt", word];
  expect(withoutSwitchValues(program(), argv)).toEqual([...argv.slice(0, 3), ...kept]);
});

test("a flag's choices are accepted in any letter case", async () => {
  const { err } = await runHere(["leases", "--state=Cooling", "-o", "JSON", "--config=/nowhere"]);
  expect(JSON.parse(err)).toMatchObject({ message: "config file /nowhere does not exist" });
});
