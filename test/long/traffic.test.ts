// The traffic test of test/traffic for every pair of host, setting and event.

import { beforeAll, test } from "vitest";
import { enterFreshNamespace } from "#test/kit/fresh-namespace.ts";
import { testSeed } from "#test/kit/seed.ts";
import { everyPair, prefixChanges, runScenario } from "#test/traffic/scenario.ts";

// A probe that missed its namespace must reach nothing.
beforeAll(enterFreshNamespace);

const rows = [...everyPair(testSeed()), ...prefixChanges(testSeed())];
test.concurrent.for(rows.map((one) => [one.name, one] as const))("%s", ([, one]) =>
  runScenario(one),
);
