// docs/reference/api.md is what the schemas say.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { apiReference } from "#serve/http/api-reference.ts";

test("the reference of kinds and fields is current", () => {
  const page = readFileSync(new URL("../../docs/reference/api.md", import.meta.url), "utf8");
  expect(page).toBe(apiReference());
});
