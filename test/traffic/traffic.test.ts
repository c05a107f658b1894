// Real TCP and UDP on every path, for a seeded selection of hosts, settings and events. test/long covers every pair.

import { beforeAll, expect, test } from "vitest";
import { enterFreshNamespace } from "#test/kit/fresh-namespace.ts";
import { testSeed } from "#test/kit/seed.ts";
import { AGES } from "./age.ts";
import { EVENTS } from "./events.ts";
import { HOSTS } from "./hosts.ts";
import { PREFIXES } from "./ipv6.ts";
import { type Scenario, everyPair, everyValue, prefixChanges, runScenario } from "./scenario.ts";
import { SETTINGS } from "./table.ts";

const seed = testSeed();

// A probe that missed its namespace must reach nothing.
beforeAll(enterFreshNamespace);

const rows = [...everyValue(seed), ...prefixChanges(seed).slice(0, 1)];
test.concurrent.for(rows.map((one) => [one.name, one] as const))("%s", ([, one]) =>
  runScenario(one),
);

test("the selections cover every value and every pair", () => {
  const sizes = {
    host: HOSTS.length,
    settings: SETTINGS.length,
    event: EVENTS.length,
    late: 2,
    ipv6: 2,
  };
  const ipv4Only = HOSTS.filter((host) => host.ipv4Only).length;
  const keys = Object.keys(sizes) as (keyof typeof sizes)[];
  const count = (scenarios: Scenario[], ...some: (keyof Scenario)[]): number =>
    new Set(scenarios.map((one) => JSON.stringify(some.map((key) => one[key])))).size;
  expect(everyValue(seed).map(({ prefix }) => prefix)).toEqual(
    expect.arrayContaining([...PREFIXES]),
  );
  expect(count(everyValue(seed), "age"), "age").toBe(AGES.length);
  for (const one of keys) {
    expect(count(everyValue(seed), one), one).toBe(sizes[one]);
    for (const other of keys.filter((key) => key !== one))
      expect(count(everyPair(seed), one, other), `${one}, ${other}`).toBe(
        sizes[one] * sizes[other] - ([one, other].toSorted().join() === "host,ipv6" ? ipv4Only : 0),
      );
  }
});

// Without the bridge family, no set tells the next broker which ports the last one isolated.
test.concurrent("turning isolation off reaches a running VM on a veth", () =>
  runScenario({
    name: "",
    host: HOSTS.find(({ lacks }) => lacks === "bridge family")!,
    settings: SETTINGS[0]!,
    event: EVENTS.find(({ name }) => name === "a changed setting")!,
    late: false,
    ipv6: false,
  }));
