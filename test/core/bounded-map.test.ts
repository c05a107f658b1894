// Which entry a full map drops.

import { expect, test } from "vitest";
import { BoundedMap } from "#core/bounded-map.ts";

test("it drops the entry that was set longest ago", () => {
  const map = new BoundedMap<string, number>(2).set("a", 1).set("b", 2).set("a", 3).set("c", 4);
  expect([...map].join(" ")).toBe("a,3 c,4");
});
