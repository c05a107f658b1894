// A demo as the README names it, run to its end between two looks at the machine.
import { join } from "node:path";
import { expect } from "vitest";
import { descendants, picture } from "./machine.ts";
import { type Output, attempt } from "#test/kit/process.ts";

/** Those who wait in a demo say before what they miss. */
const DEMO_LIMIT_MS = 840_000;
/** The build is the caller's: it must not change under the tests that run beside this one. */
const ENVIRONMENT = { DEMO_NO_BUILD: "1", COCOON_DEMO_MARK: `demo-${process.pid}` };

/** Those of other people's processes end while a demo runs; none may come. */
const GROUPS = "control groups";

/** Runs a script of this folder; fails unless it succeeds and leaves the machine as it was. */
export function runDemo(argv: readonly [string, ...string[]], DEMO_VM = "0"): Promise<void> {
  const [script, ...parameters] = argv;
  const command = [join(import.meta.dirname, script), ...parameters];
  return expectCleanRun((env) =>
    attempt(command, { env: { ...env, DEMO_VM }, limit: DEMO_LIMIT_MS }),
  );
}

/** The same for a demo that the test starts itself, with these variables. */
export async function expectCleanRun(
  demo: (env: Record<string, string>) => Promise<Output>,
): Promise<void> {
  const { [GROUPS]: groupsBefore = [], ...before } = await picture();
  const output = await demo(ENVIRONMENT);
  const { [GROUPS]: groupsAfter = [], ...after } = await picture();
  expect(output.code, output.stdout + output.stderr).toBe(0);
  expect(after).toEqual(before);
  expect(groupsAfter.filter((group) => !groupsBefore.includes(group))).toEqual([]);
  const mark = `COCOON_DEMO_MARK=${ENVIRONMENT.COCOON_DEMO_MARK}`;
  expect(await descendants(mark)).toEqual([]);
}
