// One row of the answer of doctor --traffic.

import { type Finding, asFinding } from "#core/problems/finding.ts";
import type { Report } from "#core/problems/row.ts";
import { type Journey, stepsOf } from "./journey.ts";
import type { PeerGateway } from "./paths.ts";

const STATES = {
  passes: "ok",
  blocked: "ok",
  skipped: "warning",
  fails: "problem",
  leaks: "problem",
} as const;

export interface PathFinding extends Finding {
  readonly from: string;
  readonly to: string;
  /** `blocked`: by our settings. `leaks`: it passes although a setting should block it. */
  readonly result: keyof typeof STATES;
  /** Absent for IPv4. */
  readonly family?: 6;
  /** The other node whose gateway is the destination. */
  readonly node?: string;
  /** The kernel did not report the cause. It was read from the host's state. */
  readonly inferred?: boolean;
  /** Where the packets were seen, if they were traced. */
  readonly steps?: { readonly request: readonly string[]; readonly reply: readonly string[] };
}

type Names = Pick<PathFinding, "from" | "to" | "family"> & { readonly peer?: PeerGateway };

export const pathFinding = (
  { from, to, peer, family }: Names,
  result: PathFinding["result"],
  detail: string,
): PathFinding => ({
  check: `${from} to ${peer?.node ?? to}${family ? " over IPv6" : ""}`,
  state: STATES[result],
  from,
  to,
  ...(peer && { node: peer.node }),
  ...(family && { family }),
  result,
  detail: family ? `IPv6: ${detail}` : detail,
  remedy: "",
});

/** A test that cannot tell anything about this guest, which is no fault. */
export const untested = (names: Names, detail: string): PathFinding => ({
  ...pathFinding(names, "skipped", detail),
  state: "ok",
  skipped: true,
});

/** `lead` says what was tried. */
export function faultFinding(
  names: Names,
  lead: string,
  fault: Report & { readonly isInferred?: boolean },
  result: PathFinding["result"] = "fails",
): PathFinding {
  const row = pathFinding(names, result, lead === "" ? fault.why : `${lead}: ${fault.why}`);
  const { state, remedy, commands = [] } = asFinding(row.check, fault);
  return {
    ...row,
    state,
    remedy,
    commands,
    ...(fault.isInferred !== undefined && { inferred: fault.isInferred }),
  };
}

export const withSteps = (finding: PathFinding, request: Journey, reply: Journey): PathFinding => ({
  ...finding,
  steps: { request: stepsOf(request), reply: stepsOf(reply) },
});
