// Text for a terminal breaks between words, and a command stays whole.

import { expect, test } from "vitest";
import { wrap, wrapAroundCommands, wrapRemedy } from "#cli/wrap-text.ts";
import { problemOf } from "#core/problems/table.ts";

const terminal = { screen: { columns: () => 40, rows: () => 24, clear: () => undefined } };
const TEXT = "the nodes answer each other on their link, but 52:54:00:00:00:01 gets no answer";

test("lines end between words, and a pipe gets one line", () => {
  expect(wrap(TEXT, 4, terminal)).toBe(
    "the nodes answer each other on their\n    link, but 52:54:00:00:00:01 gets no\n    answer",
  );
  expect(wrap(TEXT, 4, {})).toBe(TEXT);
});

test("a remedy's command gets a line of its own", () => {
  const report = problemOf("path/rule", {
    family: "ip",
    table: "filter",
    chain: "FORWARD",
    rule: "",
  });
  expect(wrapRemedy(report, 2, terminal)).toBe(
    "change that rule unless it is\n  intended; to see its chain:\n  nft --handle list chain ip filter FORWARD",
  );
  expect(wrapRemedy(report, 2, {})).toBe(report.next);
});

test.each([
  [
    "stop it first, even if it hangs: systemctl stop cocoon-net, then run the command again",
    "stop it first, even if it hangs:\nsystemctl stop cocoon-net, then run the\ncommand again",
  ],
  [
    "the list of all listeners from ss -lunp 'sport = :67, a; b' names it; stop it",
    "the list of all listeners from\nss -lunp 'sport = :67, a; b' names it;\nstop it",
  ],
])("a hint breaks only outside its commands: %s", (hint, wrapped) => {
  expect(wrapAroundCommands(hint, 0, terminal)).toBe(wrapped);
  expect(wrapAroundCommands(hint, 0, {})).toBe(hint);
});
