// Sends the packets of each path, and repeats the failed ones under a trace to name their cause.

import { setTimeout as sleep } from "node:timers/promises";
import type { Finding } from "#cli/doctor/finding.ts";
import type { Millis } from "#core/time.ts";
import { findCause } from "./causes.ts";
import { NO_ANSWER, type Outcome, exchange } from "./exchange.ts";
import {
  type BlockingSettings,
  type Path,
  type PathName,
  blockOf,
  isClosedNodePort,
  describeExchange,
  exchangesOf,
  relevant,
} from "./paths.ts";
import { type Trace, dropIn, startTrace } from "./trace.ts";

/** A little more than TCP and ARP wait before they send again. */
const ANSWER_LIMIT: Millis = 1_200;
/** nft does not say when its monitor has subscribed, so the packets are sent in several rounds. */
const [ROUND, ROUNDS] = [200, 3];

const STATES = {
  passes: "ok",
  blocked: "ok",
  skipped: "warning",
  fails: "problem",
  leaks: "problem",
} as const;

export interface PathFinding extends Finding, PathName {
  /** `blocked`: by our settings. `leaks`: it passes although a setting should block it. */
  readonly result: keyof typeof STATES;
  /** The other node whose gateway is the destination. */
  readonly node?: string;
}

export const pathFinding = (
  { from, to, peer }: PathName & Pick<Path, "peer">,
  result: PathFinding["result"],
  detail: string,
  remedy = "",
): PathFinding => ({
  check: `${from} to ${peer?.node ?? to}`,
  state: STATES[result],
  from,
  to,
  ...(peer && { node: peer.node }),
  result,
  detail,
  remedy,
});

export async function testPaths(
  paths: readonly Path[],
  settings: BlockingSettings & { readonly bridge: string },
): Promise<readonly PathFinding[]> {
  await using started = new AsyncDisposableStack();
  let trace: Trace | undefined;
  const probes = paths.flatMap(({ from, source }) => (from === "node" ? [] : [source.ip]));

  async function test(path: Path): Promise<PathFinding> {
    const sent = exchangesOf(path).map((one) =>
      exchange(path.source, path.destination, one, ANSWER_LIMIT),
    );
    const outcomes = relevant(path, await Promise.all(sent));
    const failed = outcomes.find(({ error }) => error !== undefined);
    const passed = outcomes
      .filter(({ error }) => error === undefined)
      .map(describeExchange)
      .join(", ");
    const block = blockOf(path, settings);
    const isConnected = outcomes.some(
      ({ protocol, error }) => protocol === "tcp" && error === undefined,
    );
    const leaked =
      block?.isCertain === true && passed !== ""
        ? `${passed} passed despite ${block.flag}`
        : isConnected &&
          isClosedNodePort(path, settings) &&
          "TCP passed despite --drop-node-access";
    if (leaked !== false)
      return pathFinding(
        path,
        "leaks",
        leaked,
        "cocoon-net status shows a guard that could not be set up; also check `ip rule`",
      );
    if (failed === undefined) return pathFinding(path, "passes", passed);
    if (block !== undefined && passed === "")
      return pathFinding(path, "blocked", `by ${block.flag}`);
    trace ??= started.use(startTrace([...new Set(probes)]));
    const again = await repeat(path, failed, trace);
    if (again.error === undefined)
      return {
        ...pathFinding(
          path,
          "passes",
          `${describeExchange(failed)} passed only when repeated`,
          "run the command again; the path may lose packets",
        ),
        state: "warning",
      };
    const cause = await findCause(path, again, { ...settings, trace: trace.text() });
    // The flags of a running broker are unknown here, but its rules show them.
    if (cause.isOurs === true && path.to === "target")
      return pathFinding(path, "blocked", `by the broker's settings: ${cause.text}`);
    const symptom = failed.error === NO_ANSWER ? "got no answer" : `failed with ${failed.error}`;
    return pathFinding(
      path,
      "fails",
      `${describeExchange(failed)} ${symptom}: ${cause.text}`,
      cause.remedy,
    );
  }

  // Every path must have ended before its probes are detached.
  const tests = paths.map(test);
  await Promise.allSettled(tests);
  return await Promise.all(tests);
}

/** The repetition that passed, or whose drop was traced, or else the last. */
async function repeat(path: Path, failed: Outcome, trace: Trace): Promise<Outcome> {
  await trace.ready;
  const tried: Outcome[] = [];
  while (tried.length < ROUNDS) {
    const [outcome] = await Promise.all([
      exchange(path.source, path.destination, failed, ROUND),
      sleep(ROUND),
    ]);
    tried.push(outcome);
    const decisive = tried.find(
      (one) => one.error === undefined || dropIn(trace.text(), one) !== undefined,
    );
    if (decisive !== undefined) return decisive;
  }
  return tried.at(-1) ?? failed;
}
