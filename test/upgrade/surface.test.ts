// No command, flag, setting, default, exit code, route, JSON field, metric or piped result disappears or changes.

import { readFileSync } from "node:fs";
import { beforeAll, expect, test } from "vitest";
import { fixturePath } from "./fixture.ts";
import { NOT_PIPED } from "./piped-surface.ts";
import { currentSurface, listedSurface } from "./surface.ts";

let current: ReadonlySet<string>;
beforeAll(async () => void (current = await currentSurface()));

test("every line of docs/surface.txt holds for this build", () => {
  expect(listedSurface()).toContain("flag cocoon-net conflist --write");
  expect(listedSurface().filter((line) => !current.has(line))).toEqual([]);
});

test("piped output has the shape that it had in 382ccd24", () => {
  const released = readFileSync(fixturePath("382ccd24/piped.txt"), "utf8")
    // Only that release did not print the block first.
    .replace("claim shop has CIDR from main", "CIDR of main is claim shop")
    .trimEnd()
    .split("\n");
  expect(released.filter((line) => !current.has(line))).toEqual([]);
});

test("the piped output of every command is observed", () => {
  const lines = [...current];
  const commands = lines.flatMap((line) => /^command cocoon-net (.+)/.exec(line)?.[1] ?? []);
  const missing = commands.filter(
    (name) => !(name in NOT_PIPED) && !lines.some((line) => line.startsWith(`piped ${name} `)),
  );
  expect(missing).toEqual([]);
});
