// Checks what `status` and `doctor` say against the traffic that the test saw.

import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { awakeTime } from "#test/kit/wait-for.ts";
import { type Result, SETTLE_MS, describe, differs, passes } from "./compare.ts";
import type { Lab } from "./lab.ts";
import { type End, NODE, OTHER_VETH, POD, PORT, REMOTE, ROUTER, VETH } from "./table.ts";

const ASK_AGAIN_MS = 5_000;
const DOCTOR_TRIES = 4;

const causeOf = (result: Result): RegExp | undefined =>
  result.blockedBy ?? (differs(result) ? result.unless : undefined);

/** Where the host prevents a path, `status` or `doctor` must name the cause. */
export async function expectCausesNamed(lab: Lab, results: readonly Result[]): Promise<void> {
  const waited = awakeTime();
  const said = new Map<string, string>();
  const ask = async (command: string): Promise<string> => {
    const text = said.get(command) ?? (await complaints(lab, command));
    said.set(command, text);
    return text;
  };
  const isNamed = async (cause: RegExp, { address, port }: Result["path"]): Promise<boolean> => {
    for (const command of ["doctor", "status", `doctor --traffic --to ${address}:${port}`])
      if (cause.test(await ask(command))) return true;
    return false;
  };
  for (const some of Map.groupBy(results, (result) => String(causeOf(result))).values()) {
    const cause = some[0] && causeOf(some[0]);
    if (some[0] === undefined || cause === undefined) continue;
    while (!(await isNamed(cause, some[0].path))) {
      if (waited() > SETTLE_MS)
        throw new Error(
          `nothing names ${cause} for:\n${describe(some)}\n${[...said.values()].join("\n")}`,
        );
      said.clear();
      await delay(ASK_AGAIN_MS);
    }
  }
}

/** A cause counts only in a warning or a problem. */
async function complaints(lab: Lab, command: string): Promise<string> {
  const { stdout, stderr } = await lab.node.tryCocoonNet(...command.split(" "), "--output", "json");
  if (stdout === "") return stderr;
  const answer = JSON.parse(stdout);
  return JSON.stringify(
    Array.isArray(answer)
      ? answer.filter(({ state }) => state !== "ok")
      : [answer.warnings, answer.problems],
  );
}

/** The ends that play the parts of `doctor --traffic`. Its VMs are on veths. */
const PARTS: Record<string, End> = { pod: POD, vm: VETH, vm2: OTHER_VETH, node: NODE };

type Row = { from?: string; to?: string; result?: string; detail: string };

/** `doctor --traffic` must call a path broken exactly when the test found it so. */
export async function expectDoctorAgrees(
  lab: Lab,
  results: readonly Result[],
  tries = DOCTOR_TRIES,
): Promise<void> {
  const { host, settings } = lab.situation;
  const target = host.operatorDrops
    ? ROUTER
    : host.closesNode || settings.dropNodeAccess
      ? NODE
      : REMOTE;
  const command = `doctor --traffic --to ${target.address}:${PORT} --output json`;
  const { stdout, stderr } = await lab.node.tryCocoonNet(...command.split(" "));
  expect(stdout, stderr).not.toBe("");
  const rows: Row[] = JSON.parse(stdout);
  const parts: Record<string, End> = { ...PARTS, target };
  const said: Record<string, string | undefined> = {};
  const found: Record<string, unknown> = {};
  for (const [from = "", to = ""] of COVERED.map((pair) => pair.split(">"))) {
    const key = `${from} to ${to}`;
    said[key] = rows.find((row) => row.from === from && row.to === to)?.result;
    found[key] = verdictOf(
      results.filter(
        ({ path }) =>
          path.family === 4 &&
          path.way === "direct" &&
          path.from === parts[from] &&
          path.to === parts[to],
      ),
    );
  }
  // doctor has 5 s, so on a busy machine it may blame a working path. A missed fault gets no second try.
  const blames = Object.keys(said).some((key) => said[key] === "fails" && found[key] !== "fails");
  if (blames && tries > 1) return expectDoctorAgrees(lab, results, tries - 1);
  const details = rows.map(({ from, to, detail }) => `${from} to ${to}: ${detail}`);
  expect(said, details.join("\n")).toEqual(found);
}

const COVERED = ["pod>vm", "vm>pod", "vm>vm2", "node>pod", "node>vm", "pod>target", "vm>target"];

function verdictOf(results: readonly Result[]): unknown {
  if (results.some(({ outcome }) => outcome === undefined)) return expect.any(String);
  const isOurDrop = results.some(({ outcome, blockedBy }) => !passes(outcome) && !blockedBy);
  if (results.every(({ found }) => passes(found))) return isOurDrop ? "leaks" : "passes";
  return isOurDrop ? "blocked" : "fails";
}
