// Plays the scenario under an instrument, and turns its output into the cost of each phase.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { readInstructions } from "./callgrind.ts";
import { callsReader } from "./calls.ts";
import { type Interval, type Phase, type Scenario, scenariosOf } from "./scenario.ts";
import { readSystemCalls, straceInto } from "./system-calls.ts";

export const CALLS = "calls";

export interface Cost {
  /** By unit. The first unit decides which repeat of a phase is the median. */
  readonly totals: Readonly<Record<string, number>>;
  /** The counts of single functions and system calls. */
  readonly parts: ReadonlyMap<string, number>;
}
export type Costs = ReadonlyMap<Phase, Cost>;

const inEachScenario =
  (count: (play: Scenario, dist: string) => Promise<Costs>) =>
  async (dist: string, phases: readonly string[]): Promise<Costs> => {
    const costs: [Phase, Cost][] = [];
    for (const play of scenariosOf(phases)) costs.push(...(await count(play, dist)));
    return new Map(costs);
  };

/** JavaScript calls, system calls and bytes written to files. */
export const countCalls = inEachScenario(callsIn);
/** Machine instructions outside the kernel, with the code caches and the optimising compilers. */
export const countInstructions = inEachScenario(instructionsIn);

async function callsIn(play: Scenario, dist: string): Promise<Costs> {
  await using folder = await temporaryFolder();
  const [coverage, log] = [join(folder.path, "coverage"), join(folder.path, "strace")];
  const { intervals, threads } = await play(dist, folder.path, {
    under: straceInto(log),
    isParent: true,
    // Optimised code does not count the calls that it inlines.
    nodeFlags: ["--no-maglev", "--no-turbofan"],
    coverage,
  });
  const readCalls = callsReader(dist);
  const traced = readSystemCalls(readFileSync(log, "utf8"), threads);
  return medians(intervals, (index) => {
    const calls = readCalls(`${coverage}.${index}`);
    const system = traced[index];
    if (system === undefined) throw new Error(`strace's log ends before mark ${index}`);
    const named = system.calls
      .entries()
      .map(([name, count]) => [`system call ${name}`, count] as const);
    return {
      totals: {
        [CALLS]: sum(calls),
        "system calls": sum(system.calls),
        "bytes written": system.bytesWritten,
      },
      parts: new Map([...calls, ...named]),
    };
  });
}

async function instructionsIn(play: Scenario, dist: string): Promise<Costs> {
  await using folder = await temporaryFolder();
  const dump = join(folder.path, "callgrind");
  const options = [
    `--callgrind-out-file=${dump}`,
    "--dump-before=uv_os_getpriority",
    "--compress-strings=no",
  ];
  const { intervals } = await play(dist, folder.path, {
    under: ["valgrind", "--quiet", "--vgdb=no", "--tool=callgrind", "--dump-line=no", ...options],
    isParent: false,
    nodeFlags: [],
  });
  return medians(intervals, (index) => {
    const parts = readInstructions(readFileSync(`${dump}.${2 * index + 1}`, "utf8"));
    return { totals: { "instructions, thousands": sum(parts) }, parts };
  });
}

function medians(intervals: readonly Interval[], costOf: (index: number) => Cost): Costs {
  const repeats = new Map<Phase, Cost[]>();
  for (const [index, { phase, shares }] of intervals.entries())
    if (phase !== undefined)
      repeats.set(phase, [...(repeats.get(phase) ?? []), divided(costOf(index), shares)]);
  const size = ({ totals }: Cost): number => Object.values(totals)[0] ?? 0;
  return new Map(
    repeats.entries().flatMap(([phase, costs]) => {
      const middle = costs.toSorted((one, other) => size(one) - size(other))[costs.length >> 1];
      return middle === undefined ? [] : [[phase, middle] as const];
    }),
  );
}

function divided({ totals, parts }: Cost, shares: number): Cost {
  const share = ([name, count]: [string, number]) => [name, count / shares] as const;
  return {
    totals: Object.fromEntries(Object.entries(totals).map(share)),
    parts: new Map(parts.entries().map(share)),
  };
}

const sum = (counts: ReadonlyMap<string, number>): number =>
  counts.values().reduce((total, count) => total + count, 0);
