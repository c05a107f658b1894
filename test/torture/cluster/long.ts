// Tortures clusters by hand, as root, after make build: until all runs together have done enough to them, or a rule is broken.
// TORTURE_STORE=redis: their store is a Redis with a replica, and no etcd.
// node test/torture/cluster/long.ts [--steps n] [--minutes n] [--seed n] [--rounds file] [--failure folder] [--replay file] [--whole]
//   [--round steps] [--gap ms] [--kinds list] [--nodes n] [--impatient]

import { testSeed } from "#test/kit/seed.ts";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { DIST } from "#test/kit/broker-process.ts";
import { episodeSeed, randomFrom } from "#test/torture/random.ts";
import { shrink } from "#test/torture/shrink.ts";
import { FAILURE, type Plan, keepFailure, tryRound } from "./failure.ts";
import {
  GAP,
  type Step,
  type Trouble,
  everydaySteps,
  isEveryday,
  kinds,
  makePlan,
  resets,
  roundsOf,
} from "./plan.ts";
import { violationsOf } from "./rules.ts";
import { storeName } from "./store-choice.ts";
import { countsOf, deedsIn, noteRound, readRounds, sumOf, tableOf } from "./tally.ts";
import { NODES, World } from "./world.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";

leaveMachineNetwork();

/** Shorter plans that are tried after a failure, each in a world of its own. */
const TRIES = 12;
const REPLAYS = 5;
const LASTING = 12_000;

const { values } = parseArgs({
  options: {
    steps: { type: "string", default: "2000" },
    /** Of each kind. */
    least: { type: "string", default: "100" },
    minutes: { type: "string", default: "Infinity" },
    seed: { type: "string", default: "" },
    rounds: { type: "string", default: join(DIST, `reports/torture-cluster-${storeName()}.jsonl`) },
    replay: { type: "string", default: process.env["TORTURE_REPLAY"] ?? "" },
    failure: { type: "string", default: FAILURE },
    /** Steps of a round; milliseconds between two, on average; and, between commas, of what kinds alone. */
    round: { type: "string", default: "150" },
    gap: { type: "string", default: String(GAP) },
    kinds: { type: "string", default: "" },
    nodes: { type: "string", default: String(NODES) },
    /** A failure is not made shorter. */
    whole: { type: "boolean", default: false },
    /** A broken rule ends the process in the middle of a round. Needs a lane of its own, which ends the machines. */
    impatient: { type: "boolean", default: false },
  },
});

const named = values.kinds.split(",").filter((kind) => kind !== "");
const RESET = "store put back";
const troublesAmong = (all: readonly string[]) =>
  all.filter((kind) => !isEveryday(kind) && kind !== RESET) as Trouble[];
const only = troublesAmong(named);
/** Rounds of a world: rules read its whole history. Rounds of a few kinds are short. */
const ROUNDS = named.length === 0 ? 2 : 6;
if (values.replay === "") await torture();
else await replay(JSON.parse(readFileSync(values.replay, "utf8")) as Plan);

/** What comes of a plan is a matter of moments too: it has a few worlds to break a rule again. */
async function replay(plan: Plan): Promise<void> {
  for (let world = 0; world < REPLAYS; world++) {
    const { failure } = await runAlone(plan);
    process.stdout.write(`${failure?.message ?? "no rule was broken"}\n`);
    if (failure === undefined) continue;
    process.exitCode = 1;
    return;
  }
}

async function torture(): Promise<void> {
  const seed = values.seed === "" ? testSeed() : Number(values.seed);
  const begun = performance.now();
  const isOver = (): boolean => {
    const counts = countsOf(readRounds(values.rounds));
    // Everyday events and resets come only once or a few times in a round.
    const isEnough =
      sumOf(counts.values()) >= Number(values.steps) &&
      [...counts].every(
        ([kind, count]) =>
          count >= Number(values.least) / (isEveryday(kind) || kind === RESET ? 10 : 1),
      );
    return isEnough || performance.now() - begun > Number(values.minutes) * 60_000;
  };
  for (let life = 0; !isOver(); life++) {
    const broken = await liveOnce(seed, life, isOver);
    if (broken === undefined) continue;
    process.exitCode = 1;
    return values.whole ? undefined : keepShortest(broken);
  }
  process.stdout.write(`${tableOf(readRounds(values.rounds))}\n`);
}

/** In the second half of a run, the troubles that chance has neglected. None: any. */
function troublesToDraw(): readonly Trouble[] {
  const counts = countsOf(readRounds(values.rounds));
  if (named.length > 0 || 2 * sumOf(counts.values()) < Number(values.steps)) return only;
  return troublesAmong(
    [...counts].flatMap(([kind, count]) => (count < Number(values.least) ? kind : [])),
  );
}

interface Broken {
  readonly plan: Plan;
  readonly message: string;
}

/** Some rounds in one world; the one in which a rule was broken. */
async function liveOnce(
  seed: number,
  life: number,
  isOver: () => boolean,
): Promise<Broken | undefined> {
  const worldSeed = episodeSeed(seed, life);
  await using world = await World.begin(worldSeed, Number(values.nodes));
  using _watch = values.impatient ? exitWhenBroken(world, seed) : undefined;
  const operations: Step[] = [];
  for (let round = 0; round < ROUNDS && !isOver(); round++) {
    const own = episodeSeed(seed, life * ROUNDS + round);
    const count = named.length > 0 && only.length === 0 ? 0 : Number(values.round);
    const troubles = makePlan(own, count, { gap: Number(values.gap), only: troublesToDraw() });
    const steps = [
      ...troubles,
      ...everydaySteps(randomFrom(own), named),
      ...(named.length === 0 || named.includes(RESET) ? resets(randomFrom(own)) : []),
    ];
    operations.push(...steps);
    const found = await runNoted(world, steps);
    if (found.length === 0) continue;
    const broken = {
      plan: { seed: worldSeed, nodes: world.nodes.length, operations },
      message: found.join("\n"),
    };
    await keepFailure(values.failure, world, broken);
    process.stdout.write(`seed ${seed}, world ${life}, round ${round}:\n${broken.message}\n`);
    process.stdout.write(`what explains it is in ${values.failure}\n`);
    return broken;
  }
  return undefined;
}

/** A cluster that has broken a rule may never end its round. The history lags, so a finding must outlast the longest trouble. */
function exitWhenBroken({ history }: World, seed: number): Disposable {
  let before: readonly string[] = [];
  return setInterval(() => {
    const now = violationsOf(history.events);
    const lasting = now.filter((one) => before.includes(one)).join("\n");
    before = now;
    if (lasting !== "")
      process.stdout.write(`seed ${seed}, during a round:\n${lasting}\n`, () => process.exit(1));
  }, LASTING);
}

async function runNoted(world: World, steps: readonly Step[]): Promise<readonly string[]> {
  const begun = performance.now();
  const before = world.history.events.length;
  const found = await tryRound(world, steps);
  const count = (kind: (typeof kinds)[number]) => steps.filter((one) => one.kind === kind).length;
  noteRound(values.rounds, {
    seconds: Math.round((performance.now() - begun) / 1_000),
    steps: Object.fromEntries(kinds.map((kind) => [kind, count(kind)])),
    ...deedsIn(world.history.events.slice(before)),
    violations: found.length,
  });
  return found;
}

/** In a new world, round by round. */
async function runAlone({ seed, nodes, operations }: Plan) {
  await using world = await World.begin(seed, nodes);
  let at = -1;
  for (const steps of roundsOf(operations)) {
    at += steps.length;
    const found = await tryRound(world, steps);
    if (found.length === 0) continue;
    const message = found.join("\n");
    const plan = { seed, nodes, operations: operations.slice(0, at + 1) };
    await keepFailure(values.failure, world, { plan, message });
    return { failure: { at, message } };
  }
  return {};
}

/** Leaves the shortest plan found that still breaks a rule in a new world. */
async function keepShortest({ plan, message }: Broken): Promise<void> {
  const first = { at: plan.operations.length - 1, message };
  const { plan: short, failure } = await shrink<Step, Plan>(plan, first, runAlone, TRIES);
  const file = join(values.failure, "plan.json");
  process.stdout.write(
    `${short.operations.length} steps are left: TORTURE_REPLAY=${file}\n${failure.message}\n`,
  );
}
