// kill -9 on either side of every effect of every verb: afterwards ledger, kernel and what was told are one story.

import type { Verb } from "#core/decide/effects.ts";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { waitFor } from "#test/kit/wait-for.ts";
import * as containers from "./container-scenarios.ts";
import * as guests from "./guest-scenarios.ts";
import { unroutedPromises } from "#test/kit/contradictions.ts";
import { type CrashPoint, coverageTable, crashPoints, nameOf } from "#test/kit/crash-points.ts";
import { readMirror } from "./mirror-file.ts";
import { reserving } from "./reserve-scenario.ts";
import type { Scenario, Scenarios } from "./scenario.ts";
import * as starts from "./start-scenarios.ts";
import { type LeasingNode, startLeasingNode } from "#test/kit/leasing-node.ts";
import { everyNth } from "#test/kit/sweep.ts";

const scenarios: Scenarios = {
  ADD: containers.add,
  CONFIRM: containers.confirm,
  DEL: containers.release,
  CHECK: containers.checking,
  GC: containers.collecting,
  STATUS: containers.status,
  DISCOVER: guests.discover,
  REQUEST: guests.request,
  DECLINE: guests.decline,
  RELEASE: guests.dhcpRelease,
  INFORM: guests.inform,
  FORGET: containers.forgetting,
  LABEL: guests.labelling,
  RESERVE: reserving,
  SWEEP: guests.sweep,
  IMPORT: starts.importing,
  RECOVER: starts.recovering,
};
/** Only a release from the spool is unspooled. */
const scenarioOf = ({ verb, kind }: CrashPoint): Scenario =>
  kind === "unspool" ? containers.spooledRelease : scenarios[verb as keyof Scenarios];
/** An odd step meets both sides. */
const points = everyNth(
  5,
  crashPoints().filter(({ verb }) => verb !== "REUSE"),
);

/** What their subjects hold was promised by others, before any broker of ours ran. */
const startVerbs: ReadonlySet<Verb> = new Set<Verb>(["IMPORT", "RECOVER"]);

let node: LeasingNode;
const met = new Set<string>();

beforeAll(async () => {
  node = await startLeasingNode({ mortal: true });
  // Two bystanders, who must be left alone by everything.
  await node.add("bystander");
  await node.bind(guests.macOf("bystander 65000"));
});
afterAll(async () => {
  await node[Symbol.asyncDispose]();
});

/** A point that failed must not take the others with it. */
beforeEach(async () => {
  if (node.broker.ended() === undefined) return;
  node.control.arm(undefined);
  await node.broker.start();
});

describe("killed", () => {
  it.each(points.map((point, index) => ({ name: nameOf(point), point, index })))(
    "$name",
    async ({ name, point, index }) => {
      const scenario = scenarioOf(point);
      const subject = `subject-${index + 1}`;
      await scenario.prepare(node, subject);
      // A file that is right already is not written: what comes must differ from what stands there.
      if (point.kind === "mirror" && !startVerbs.has(point.verb)) await mirrorFollows();
      node.control.arm(name);
      await scenario.act(node, subject);
      await waitFor(() => node.control.lastWords() !== undefined, {
        what: `the broker to reach ${name}`,
      });
      await waitFor(() => node.broker.ended() !== undefined, { what: "the broker's end" });
      expect(node.broker.ended()?.signal).toBe("SIGKILL");
      met.add(node.control.lastWords() ?? "");
      if (!startVerbs.has(point.verb)) expect(await unroutedPromises(node)).toEqual([]);
      node.control.arm(undefined);
      await node.broker.start();
      await node.agree();
      await scenario.repeat(node, subject);
      await node.agree();
      await scenario.clear(node, subject);
    },
  );
});

it("reached every point of the sweep, and no others (NODE-2, NODE-4)", () => {
  process.stdout.write(`${coverageTable(met)}\n`);
  expect([...met].toSorted()).toEqual(points.map(nameOf).toSorted());
  expect(node.control.strays(), "effects outside the table").toEqual([]);
});

it("ends with a mirror that says what the ledger says", () => mirrorFollows());

async function mirrorFollows(): Promise<void> {
  await waitFor(
    async () => {
      const rows = await readMirror(node);
      const held = [...node.book.entries()].filter(([, { state }]) => state === "held");
      return (
        rows.length === held.length && held.every(([, { ip }]) => rows.some((row) => row.ip === ip))
      );
    },
    { what: "leases.json to follow the ledger" },
  );
}
