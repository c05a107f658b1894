// What is done to the tortured cluster, and when: plain data, so that a seed brings it back and a file can hold it.

import { type Random, randomFrom } from "#test/torture/random.ts";

/** How often each is drawn. */
const WEIGHTS = {
  /** Packets between a node and a member of the store, or between two members, are lost. */
  "cut in one direction": 10,
  "cut in both directions": 10,
  /** SIGSTOP, then SIGCONT. */
  "node stands still": 10,
  "reclaimer stands still": 10,
  "store's leader stands still": 9,
  /** SIGKILL, then a start. */
  "broker killed": 8,
  "member of the store killed": 9,
  /** Another boot, whose clock began at another time. */
  "machine started anew": 8,
  "clock set": 10,
  "slow disk": 9,
  /** Calls to it fail, are answered late or never, or are too many. */
  "cloud fails": 10,
  /** So its cloud says; its broker may have stood still instead. */
  "machine off": 10,
  /** With its guest, from a node on which that can be. */
  "address moves": 10,
} as const;
export type Trouble = keyof typeof WEIGHTS;
/** What operators and clouds do to a cluster at peace, one at a time (everyday.ts). */
const EVERYDAY = [
  "disk cloned",
  "keys deleted",
  "node drained",
  "instance recreated",
  "forgotten during a move",
  "record outside a pool",
  "block given twice",
  "instance not listed",
  "local node cut off",
  "restarted while cut off",
  "leader deposed",
  "replaced machine returns",
  "two machines die",
  "given-up machine returns",
  "dead node taken over",
] as const;
export type Everyday = (typeof EVERYDAY)[number];
export const isEveryday = (kind: string): kind is Everyday => EVERYDAY.some((one) => one === kind);

export type Kind = Trouble | Everyday | "store put back";
export const kinds: readonly Kind[] = [
  ...(Object.keys(WEIGHTS) as Trouble[]),
  ...EVERYDAY,
  /** To a copy of an earlier time, or to nothing: all nodes at peace before, and nobody new before they are back (docs/cluster.md). */
  "store put back",
];

export interface Step {
  /** Milliseconds since the step before it began. */
  readonly after: number;
  readonly kind: Kind;
  /** Of a node, and of a member of the store, modulo how many there are. */
  readonly node: number;
  readonly member: number;
  readonly lasts: number;
  /** From 0 to 1: chooses between the variants of a kind. */
  readonly variant: number;
}

const MOST = 1_000;
const SHORTEST = 100;
const LONGEST = 10_000;
/** For a dead node's addresses to come back, for a step of theirs to be made, for other trouble to be over. */
const WAITING: ReadonlySet<Kind> = new Set<Kind>([
  "machine off",
  "reclaimer stands still",
  "address moves",
]);
/** Kinds of trouble in every other plan. */
const FEW = 4;
/** Between two steps, on average. */
export const GAP = 700;

export interface PlanOptions {
  /** Milliseconds for which a step lasts at most, and between two steps on average. */
  readonly longest?: number;
  readonly gap?: number;
  /** Of what kinds, instead of those that are drawn. */
  readonly only?: readonly Trouble[];
}

export function makePlan(
  seed: number,
  count: number,
  { longest = LONGEST, gap = GAP, only = [] }: PlanOptions = {},
): readonly Step[] {
  const random = randomFrom(seed);
  const all = Object.keys(WEIGHTS) as Trouble[];
  // What needs two or three troubles to go wrong is hidden by all the others.
  const few = random.chance(0.5) ? all : Array.from({ length: FEW }, () => random.pick(all));
  const drawn = only.length > 0 ? only : few;
  const bag = drawn.flatMap((kind) => Array<Kind>(WEIGHTS[kind]).fill(kind));
  return Array.from({ length: count }, () => {
    const kind = random.pick(bag);
    const share = random.real();
    // As many short ones as long ones, but for what has to wait for something.
    const lasts = WAITING.has(kind) ? longest * share : SHORTEST * (longest / SHORTEST) ** share;
    const after = Math.round(random.real() * 2 * gap);
    return { after, kind, ...whereAndHow(random), lasts: Math.round(lasts) };
  });
}

/** Each of them once, or those that `only` names. */
export const everydaySteps = (random: Random, only: readonly string[]): readonly Step[] =>
  EVERYDAY.filter((kind) => only.length === 0 || only.includes(kind)).map((kind) => ({
    after: 0,
    kind,
    ...whereAndHow(random),
    lasts: 0,
  }));

/** The last steps of a round: the store is restored, emptied and restored again. The simulation plays longer series. */
export const resets = (random: Random): readonly Step[] =>
  [0, 1, 0].map((variant) => ({
    after: 0,
    kind: "store put back",
    ...whereAndHow(random),
    variant,
    lasts: random.below(LONGEST / 2),
  }));

/** Of several rounds, one behind the other: each ends with a store that was put back. */
export function roundsOf(steps: readonly Step[]): readonly (readonly Step[])[] {
  const isReset = (step: Step | undefined): boolean => step?.kind === "store put back";
  const starts = steps.flatMap((step, at) =>
    at === 0 || (isReset(steps[at - 1]) && !isReset(step)) ? at : [],
  );
  return starts.map((start, number) => steps.slice(start, starts[number + 1]));
}

const whereAndHow = (random: Random) => ({
  node: random.below(MOST),
  member: random.below(MOST),
  variant: random.real(),
});
