// No command, flag, setting, default, exit code, route, JSON field or metric disappears or changes.

import { expect, test } from "vitest";
import { currentSurface, listedSurface } from "./surface.ts";

test("every line of docs/surface.txt holds for this build", async () => {
  const current = await currentSurface();
  expect(listedSurface()).toContain("flag cocoon-net conflist --write");
  expect(listedSurface().filter((line) => !current.has(line))).toEqual([]);
});
