// Ends a test run with the plain line `N passed, N failed`, and fails a run in which a test was skipped.
import type { Reporter, TestCase, TestModule } from "vitest/node";

/** Set by `make test` and .ci/run: there, a skipped test is a test that was not done. */
const SKIPPED_FAILS = process.env["COCOON_TEST_SKIPPED_FAILS"] === "1";

/** So much of an error's text is repeated at the end of the run. */
const REASON_CHARACTERS = 400;

type Tally = { passed: number; failures: string[]; skipped: string[] };

/** A vitest reporter; files that cannot be loaded and errors outside any test count as failures. */
export class SummaryReporter implements Reporter {
  onTestRunEnd: NonNullable<Reporter["onTestRunEnd"]> = (testModules, unhandledErrors, reason) => {
    const tally = count(testModules);
    const skippedFails = SKIPPED_FAILS && tally.skipped.length > 0;
    for (const error of unhandledErrors) {
      tally.failures.push(`outside any test: ${reasonOf(error)}`);
    }
    const failed = tally.failures.length + (skippedFails ? tally.skipped.length : 0);
    if (skippedFails) {
      process.exitCode = 1;
      for (const name of tally.skipped) {
        tally.failures.push(`${name}: skipped`);
      }
    }
    if (reason === "interrupted") {
      console.log("the run was interrupted: the count is of the tests that ended");
    }
    // Vitest's own reporters print at the end of the same event; the next turn is after all of them.
    setImmediate(() => {
      for (const failure of tally.failures) {
        console.log(`failed: ${failure}`);
      }
      console.log(`${tally.passed} passed, ${failed} failed`);
    });
  };
}

function count(testModules: readonly TestModule[]): Tally {
  const tally: Tally = { passed: 0, failures: [], skipped: [] };
  for (const testModule of testModules) {
    for (const error of testModule.errors()) {
      tally.failures.push(`${testModule.relativeModuleId}: ${reasonOf(error)}`);
    }
    for (const test of testModule.children.allTests()) {
      const { state, errors } = test.result();
      if (state === "passed") {
        tally.passed += 1;
      } else if (state === "failed") {
        tally.failures.push(`${nameOf(test)}: ${errors.map(reasonOf).join("; ")}`);
      } else {
        tally.skipped.push(nameOf(test));
      }
    }
  }
  return tally;
}

const nameOf = (test: TestCase): string => `${test.module.relativeModuleId} > ${test.fullName}`;

/** On one line: `test.sh` finds the failures of all runs by the start of their lines. */
const reasonOf = (error: { readonly message: string }): string =>
  error.message.replaceAll(/\s+/gu, " ").slice(0, REASON_CHARACTERS);
