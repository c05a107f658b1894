// One row of the traffic table: a host, our settings, an event and the address families. Every path is sent before and after the event.

import { readFileSync } from "node:fs";
import { expect } from "vitest";
import { enterNamespace } from "#test/kit/fresh-namespace.ts";
import { randomOf } from "#test/kit/random.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { AGES, type Age, START_ORDER, wrapPool } from "./age.ts";
import { compare } from "./compare.ts";
import { EVENTS, type Event } from "./events.ts";
import { HOSTS, type Host } from "./hosts.ts";
import { PREFIXES, type Prefix } from "./ipv6.ts";
import { Lab } from "./lab.ts";
import { PREFIX_CHANGE } from "./prefix-change.ts";
import { expectCausesNamed, expectDoctorAgrees } from "./reports.ts";
import { type End, GUESTS, SETTINGS, type Settings } from "./table.ts";

export type Scenario = {
  readonly name: string;
  readonly host: Host;
  readonly settings: Settings;
  readonly event: Event;
  /** The host adds its rules while the broker runs. */
  readonly late: boolean;
  /** The node has an IPv6 prefix, and every path is sent in both families. */
  readonly ipv6: boolean;
  readonly prefix?: Prefix | undefined;
  /** Default: a new node. */
  readonly age?: Age;
};

function scenario(
  host: Host,
  settings: Settings,
  event: Event,
  late: boolean,
  wantsIpv6: boolean,
  prefix: Prefix,
): Scenario {
  const ipv6 = wantsIpv6 && host.ipv4Only !== true;
  const name = `${host.name}${late ? " (late)" : ""}; ${settings.name}; ${event.name}${ipv6 ? `; dual stack with ${prefix.name}` : ""}`;
  return { name, host, settings, event, late, ipv6, ...(ipv6 && { prefix }) };
}

/** Without the source check no lease ends early, so a wrapped pool stays full. */
function canAge({ host, settings, event }: Scenario): boolean {
  const changes = event.name === "a changed setting";
  const later = changes ? SETTINGS[SETTINGS.indexOf(settings) + 1] : undefined;
  return host.lacks === undefined && settings.macCheck !== false && later?.macCheck !== false;
}

/** Of the scenarios that can age, two in `period` do. */
function withAges(scenarios: readonly Scenario[], period: number): Scenario[] {
  let count = 0;
  return scenarios.map((one) => {
    const age = canAge(one) ? AGES[1 + (count++ % period)] : undefined;
    return age === undefined ? one : { ...one, age, name: `${one.name}; ${age}` };
  });
}

const cyclic = <T>(values: readonly T[], index: number): T => values[index % values.length] as T;

/** A Latin square, so every pair of values occurs. The seed decides which third value a pair meets. */
export function everyPair(seed: number): Scenario[] {
  const [hosts, settings, events] = shuffledValues(seed);
  const width = Math.max(settings.length, events.length);
  const square = hosts.flatMap((host, row) =>
    Array.from({ length: width }, (_, column) => {
      const late = (row + Math.floor(column / 2)) % 2 === 1;
      return scenario(
        host,
        cyclic(settings, column),
        cyclic(events, row + column),
        late,
        (Math.floor(row / 2) + Math.floor(column / 3)) % 2 === 1,
        cyclic(PREFIXES, row + column),
      );
    }),
  );
  return withAges(square, 5);
}

/** Every value of every dimension occurs at least once. */
export function everyValue(seed: number): Scenario[] {
  const [hosts, settings, events] = shuffledValues(seed);
  const rows = hosts.map((host, row) => {
    const lap = Math.floor(row / events.length);
    return scenario(
      host,
      cyclic(settings, row),
      cyclic(events, row + lap),
      row % 3 === 0,
      row % 4 === 1,
      cyclic(PREFIXES, Math.floor(row / 4)),
    );
  });
  return withAges(rows, 7);
}

/** One row for each host that can refuse the old prefix. */
export function prefixChanges(seed: number): Scenario[] {
  const [hosts, settings] = shuffledValues(seed);
  return hosts
    .filter(({ lacks, ipv4Only }) => lacks === undefined && ipv4Only === undefined)
    .map((host, row) =>
      scenario(host, cyclic(settings, row), PREFIX_CHANGE, false, true, cyclic(PREFIXES, row)),
    );
}

function shuffledValues(seed: number) {
  const random = randomOf(seed);
  const shuffled = <T>(values: readonly T[]): T[] =>
    values
      .map((value) => ({ value, key: random() }))
      .toSorted((one, other) => one.key - other.key)
      .map(({ value }) => value);
  return [shuffled(HOSTS), shuffled(SETTINGS), shuffled(EVENTS)] as const;
}

export async function runScenario({
  host,
  settings,
  event,
  late,
  ipv6,
  prefix,
  age = "new",
}: Scenario): Promise<void> {
  await using folder = await temporaryFolder();
  await using lab = new Lab(folder.path, { host, settings, ipv6, prefix });
  const addHost = async (): Promise<void> => {
    await lab.addHostRoutes();
    await lab.addHostRules();
  };
  await lab.powerOn();
  await lab.adopt();
  if (!late) await addHost();
  await lab.startBroker();
  if (age !== "new") await wrapPool(lab);
  if (age === "aged and rebooted") {
    await lab.broker.stop();
    await lab.powerOn();
    if (!late) await addHost();
    await lab.startBroker();
  }
  for (const ends of age === "new" ? [GUESTS] : START_ORDER.map((end) => [end]))
    await lab.startGuests(ends);
  if (late) await addHost();
  try {
    await compare(lab, "At the start", late);
    expect(redirects(lab), "redirects at the start").toEqual([]);
    await event.happen(lab);
    const results = await compare(lab, `After ${event.name}`, event.needsRepair);
    await expectCausesNamed(lab, results);
    await expectDoctorAgrees(lab, results);
    // Only a rule stops IPv6 redirects, so one may pass before the broker has restored its rules. None may pass afterwards.
    const beforeRepair = event.removesRules
      ? redirects(lab).filter(({ family }) => family === 6)
      : [];
    if (beforeRepair.length > 0) await compare(lab, "After the repair");
    expect(redirects(lab), "redirects").toEqual(beforeRepair);
  } catch (error) {
    // Some failures are too rare to be repeated.
    console.log(await lab.describe());
    throw error;
  }
}

/** The guests that have received redirects. A host without nftables cannot stop those of IPv6. */
const redirects = (lab: Lab) =>
  GUESTS.flatMap((end) =>
    redirectsAt(lab, end).map((count, index) => ({
      at: end.name,
      family: index === 0 ? 4 : 6,
      count,
    })),
  ).filter(
    ({ family, count }) => count !== 0 && (family === 4 || lab.situation.host.lacks !== "nftables"),
  );

function redirectsAt(lab: Lab, end: End): number[] {
  using _inside = enterNamespace(lab.station(end).namespace.path);
  const [names = [], counts = []] = readFileSync("/proc/thread-self/net/snmp", "utf8")
    .split("\n")
    .filter((line) => line.startsWith("Icmp:"))
    .map((line) => line.split(" "));
  const ipv6 = /Icmp6InRedirects\s+(\d+)/.exec(readFileSync("/proc/thread-self/net/snmp6", "utf8"));
  return [counts[names.indexOf("InRedirects")], ipv6?.[1]].map(Number);
}
