// How long a silent node is waited for, and whether its addresses then come back by themselves. All times are in seconds.

/** Each counts from the end of the one before it, but for `alert`, which counts from the silence. */
export interface Thresholds {
  /** A node that says nothing for so long is silent. */
  readonly session: number;
  /** A silent node is told of. */
  readonly alert: number;
  /** A silent node is given up, if its cloud says that the machine does not run. */
  readonly giveUp: number;
  /** A node that the store has not heard of for so long gives nothing new away. */
  readonly fence: number;
  /** What was taken back rests for so long; longer while a guest may still believe in its lease, but not beyond `reuseAtMost`. */
  readonly reuse: number;
  readonly reuseAtMost: number;
}

export const USUAL_THRESHOLDS: Thresholds = {
  session: 30,
  alert: 120,
  giveUp: 300,
  fence: 600,
  reuse: 30,
  reuseAtMost: 3_600,
};

export const RECLAIM_MODES = ["manual", "automatic"] as const;

export interface ReclaimRules {
  /** `automatic`: a dead node's addresses come back by themselves, and a node that is cut off stops giving any away. */
  readonly reclaim: (typeof RECLAIM_MODES)[number];
  readonly thresholds: Thresholds;
}

export const USUAL_RULES: ReclaimRules = { reclaim: "manual", thresholds: USUAL_THRESHOLDS };

/**
 * For how many seconds a node may be cut off before it stops allocating; 0: for ever. Without a cloud that can be asked about its
 * machine, a node is never reclaimed automatically and has no reason to stop.
 */
export const fenceOf = ({ reclaim, thresholds }: ReclaimRules, hasProof: boolean): number =>
  reclaim === "automatic" && hasProof ? thresholds.fence : 0;

/** Clocks of two machines drift apart by less than this part of what they measure. */
const DRIFT = 0.01;
/** A decision that was made before the fence has been answered, or never will be. */
const ANSWERED = 2;

/** For how long somebody else waits, on his own clock, until the node has fenced itself for certain; 0: it is known to have. */
export const fencedAfter = (fence: number): number =>
  fence === 0 ? 0 : fence * (1 + DRIFT) + ANSWERED;
