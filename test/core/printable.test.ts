// The characters that are escaped in logs and tables.

import { expect, test } from "vitest";
import { CONTROLS, escapeControls } from "#core/printable.ts";

test("they are Unicode's controls, line separators and bidirectional controls", () => {
  const everything = Array.from({ length: 0x1_0000 }, (_, code) => String.fromCharCode(code)).join(
    " ",
  );
  expect(everything.match(CONTROLS)).toEqual(
    everything.match(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu),
  );
  expect(escapeControls("a\n\u202e😀")).toBe(String.raw`a\u000a\u202e😀`);
});
