// The table of a move's states and each node's action, read from stored records.

import fc from "fast-check";
import { expect, test } from "vitest";
import { MOVE_STEPS } from "#core/cluster/move.ts";
import { awaitsRollCall, nextNodeAction } from "#core/moves/next-action.ts";
import { typedMove, withState } from "#cluster/moves/move-codec.ts";
import { readMove } from "#cluster/moves/move-record.ts";
import { valueIn } from "#cluster/records.ts";

const [OLD, NEW] = [
  { node: "old", epoch: 1 },
  { node: "new", epoch: 1 },
];
const MAC = "52:54:00:00:00:01";
const BASE = {
  step: "releasing",
  from: OLD,
  to: NEW,
  places: [],
  home: { subnet: "10.1.0.0/24", gateway: "10.1.0.1" },
  refused: "",
  since: "2027-01-01T00:00:00.000Z",
};
const CLOUD = [{ ...OLD, machine: { platform: "gke" } }];
const stored = (fields: object) =>
  valueIn({ value: JSON.stringify({ ...BASE, ...fields }) }, readMove)!;
const NO_FACTS = { isLate: false, isHere: false };

test.for([
  ["a command", {}, "confirm", "wait"],
  ["a command in a cloud", { places: CLOUD }, "release", "wait"],
  ["a MAC in a cloud", { places: CLOUD, follows: MAC }, "confirm", "wait"],
  ["a name in a cloud", { places: CLOUD, wakes: "db" }, "confirm", "wait"],
  ["a Cocoon VM in a cloud", { places: CLOUD, restarts: "id" }, "confirm", "wait"],
  ["a return in a cloud", { places: CLOUD, unused: true }, "confirm", "wait"],
  ["a confirmed move", { held: true, follows: MAC }, "release", "wait"],
  ["a refused move", { refused: "no" }, "wait", "wait"],
  ["a move in the cloud", { step: "moving" }, "wait", "wait"],
  ["a released address", { step: "accepting", held: true }, "wait", "accept"],
  ["a dead node's address", { step: "accepting", orphan: MAC }, "wait", "accept-if-unused"],
  [
    "one that came from a living node",
    { step: "accepting", orphan: MAC, held: true },
    "wait",
    "accept",
  ],
  ["one that the new node refused", { step: "accepting", refused: "no" }, "wait", "wait"],
  ["an accepted address", { step: "arriving" }, "wait", "arrive"],
  ["a repair", { wakes: "", repair: "asked" }, "answer-repair", "wait"],
  ["a repair that an earlier release refused", { repair: "taken", refused: "no" }, "wait", "wait"],
  ["a conflict", { repair: "conflict", refused: "both" }, "answer-repair", "answer-repair"],
  ["a move to the old node", { to: OLD }, "release-if-unused", "wait"],
  ["the same with a lease", { to: OLD, lease: { mac: MAC, until: "" } }, "confirm", "wait"],
] as const)("%s", ([, fields, ofOld, ofNew]) => {
  const move = typedMove(stored(fields));
  const later = [OLD, NEW].map(({ node }) => ({ node, epoch: 2 }));
  const actions = [OLD, NEW, ...later].map((own) => nextNodeAction(move, own, NO_FACTS));
  expect(actions).toEqual([ofOld, ofNew, "wait", "wait"]);
});

test("the old node ends a refused move that nobody picks up, and a move of an address that is home", () => {
  const action = (fields: object, facts: object) =>
    nextNodeAction(typedMove(stored(fields)), OLD, { ...NO_FACTS, ...facts });
  expect(action({ refused: "no" }, { isLate: true })).toBe("end");
  expect(action({ to: OLD }, { isHere: true })).toBe("end");
  expect(action({}, { isLate: true, isHere: true })).toBe("confirm");
});

test.for([
  ["a question to the old node", {}, false, false],
  ["a living node's release", { step: "accepting", held: true }, true, false],
  ["a dead node's address", { step: "accepting", orphan: MAC }, true, true],
  ["a refusal", { step: "accepting", refused: "no" }, false, false],
] as const)("after a restore: %s", ([, fields, ifOlder, ifNewer]) => {
  const move = typedMove(stored(fields));
  expect([awaitsRollCall(move, true), awaitsRollCall(move, false)]).toEqual([ifOlder, ifNewer]);
});

test("a record is written back as it was read, with the fields of later releases", () => {
  const fields = fc.record(
    {
      step: fc.constantFrom(...MOVE_STEPS),
      refused: fc.constantFrom("", "no"),
      follows: fc.constant(MAC),
      wakes: fc.string(),
      restarts: fc.string(),
      unused: fc.boolean(),
      orphan: fc.string(),
      held: fc.boolean(),
      repair: fc.constantFrom("asked", "taken", "conflict"),
      later: fc.array(fc.string()),
    },
    { requiredKeys: [] },
  );
  fc.assert(
    fc.property(fields, (some) => {
      const record = stored(some);
      expect(withState(record, typedMove(record).state)).toEqual({ ...BASE, ...some });
    }),
    { seed: 1 },
  );
});
