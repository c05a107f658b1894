// Which refusals the store's model accepts when two clients ask for the same transaction.

import { expect, test } from "vitest";
import { note } from "#test/contract/store-history.ts";
import { checkHistory } from "#test/contract/store-model.ts";

const NEEDS_KEY = {
  id: "needs the key",
  conditions: [{ key: "/a", is: "present" }],
  changes: [{ key: "/b", value: "" }],
} as const;
const PUTS_KEY = { id: "puts the key", conditions: [], changes: [{ key: "/a", value: "" }] };

/** The first call is refused, although its answer shows the key that its condition needs. */
function refusedWithKeyPresent(repeat: "during the call" | "after the answer" | "never") {
  const history: Parameters<typeof note>[0] = [];
  const ask = (client: string, asked: typeof NEEDS_KEY | typeof PUTS_KEY) =>
    note(history, client, { kind: "transaction", asked });
  const refuse = (to: ReturnType<typeof ask>, entry?: typeof present) =>
    note(history, to.client, { kind: "outcome", to, outcome: { made: false, seen: [entry] } });
  const present = { key: "/a", value: "", revision: 1n };

  const first = ask("first", NEEDS_KEY);
  if (repeat === "during the call") refuse(ask("second", NEEDS_KEY));
  const put = ask("third", PUTS_KEY);
  note(history, "third", { kind: "outcome", to: put, outcome: { made: true, revision: 1n } });
  refuse(first, present);
  if (repeat === "after the answer") refuse(ask("second", NEEDS_KEY), present);
  return history;
}

test("a call may get the refusal of a repeat that overtook it", () => {
  expect(() => checkHistory(refusedWithKeyPresent("during the call"))).not.toThrow();
});

test.each(["never", "after the answer"] as const)(
  "a refusal needs a failed condition if the repeat comes %s",
  (repeat) => {
    expect(() => checkHistory(refusedWithKeyPresent(repeat))).toThrow("no moment explains");
  },
);
