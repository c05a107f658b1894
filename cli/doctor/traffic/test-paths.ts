// Sends the packets of each path between temporary guests, and repeats the failed ones under a trace to name their cause.

import { randomInt } from "node:crypto";
import { ipFamily } from "#core/address/address.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Millis } from "#core/time.ts";
import type { Mark } from "./capture.ts";
import { findCause } from "./causes.ts";
import { type Endpoint, NO_ANSWER, type Outcome, type Remote, exchange } from "./exchange.ts";
import { type End, type Flow, journeyOf, marksOf, observe } from "./journey.ts";
import { runIp } from "./namespace.ts";
import { ARP_PORT } from "./packet.ts";
import { type PathFinding, faultFinding, pathFinding, withSteps } from "./path-finding.ts";
import {
  type BlockingSettings,
  type Path,
  blockOf,
  isClosedNodePort,
  describeExchange,
  exchangesOf,
  relevant,
} from "./paths.ts";
import { type Trace, startTrace } from "./trace.ts";

/** A little more than TCP and ARP wait before they send again. */
export const ANSWER_LIMIT: Millis = 1_200;
/** No system takes a connection's port from this range, so a traced packet meets no earlier connection. */
export const OWN_PORTS = [20_000, 29_000] as const;
const REPEAT_LIMIT: Millis = 600;

interface Failure {
  readonly path: Path;
  readonly failed: Outcome;
}

export async function testPaths(
  paths: readonly Path[],
  settings: BlockingSettings & { readonly bridge: string },
): Promise<readonly PathFinding[]> {
  const tested = await allEnded(paths.map((path) => test(path, settings)));
  const failures = tested.filter((one) => "failed" in one);
  if (failures.length === 0) return tested.filter((one) => "result" in one);
  const marks = failures.flatMap((one) => marksOfFailure(one));
  const guests = new Set(
    failures.flatMap(({ path }) => (path.from === "node" ? [] : [path.source])),
  );
  await using trace = await startTrace({
    marks,
    entries: [...guests].flatMap(({ link }) => link ?? []),
  });
  // The trace must see the ARP requests too.
  await allEnded([...guests].map(({ namespace }) => runIp(namespace, "neighbour", "flush", "all")));
  return await allEnded(
    tested.map(async (one) => ("failed" in one ? explain(one, trace, settings.bridge) : one)),
  );
}

/** Every path must have ended before its probes are detached. */
async function allEnded<Result>(work: readonly Promise<Result>[]): Promise<readonly Result[]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}

async function test(path: Path, settings: BlockingSettings): Promise<PathFinding | Failure> {
  const sent = exchangesOf(path).map((one) =>
    exchange(path.source, path.destination, one, ANSWER_LIMIT),
  );
  const outcomes = relevant(path, await allEnded(sent));
  const failed = outcomes.find(({ error }) => error !== undefined);
  const passed = outcomes
    .filter(({ error }) => error === undefined)
    .map(describeExchange)
    .join(", ");
  const block = blockOf(path.ipv4 ?? path, settings);
  const isConnected = outcomes.some(
    ({ protocol, error }) => protocol === "tcp" && error === undefined,
  );
  const leaked =
    block?.isCertain === true && passed !== ""
      ? { passed, flag: block.flag }
      : isConnected &&
        isClosedNodePort(path, settings) && { passed: "TCP", flag: "--drop-node-access" };
  if (leaked !== false) return faultFinding(path, "", problemOf("path/leak", leaked), "leaks");
  const omitted =
    outcomes.length < sent.length ? "; it ignores pings, so large packets were not tested" : "";
  if (failed === undefined) return pathFinding(path, "passes", passed + omitted);
  return block !== undefined && passed === ""
    ? pathFinding(path, "blocked", `by ${block.flag}`)
    : { path, failed: { ...failed, port: randomInt(...OWN_PORTS) } };
}

function flowsOf({ path, failed }: Failure): { readonly arp: Flow; readonly flow: Flow } {
  const endOf = (end: Endpoint | Remote, isNode: boolean): End =>
    "link" in end
      ? { kind: "guest", ip: end.ip, link: end.link }
      : { kind: isNode ? "node" : "remote", ip: end.ip };
  const from = endOf(path.source, true);
  const to = endOf(path.destination, path.to === "gateway" && path.peer === undefined);
  return {
    flow: { ...failed, from, to },
    arp: {
      from,
      to: { kind: "node", ip: path.gateway },
      protocol: "arp",
      port: ARP_PORT,
      serverPort: 0,
    },
  };
}

const isIpv4 = ({ source }: Path): boolean => ipFamily(source.ip) === 4;

function marksOfFailure(failure: Failure): readonly Mark[] {
  const { flow, arp } = flowsOf(failure);
  return [...marksOf(flow), ...(isIpv4(failure.path) ? marksOf(arp) : [])];
}

async function explain(
  { path, failed }: Failure,
  trace: Trace,
  bridge: string,
): Promise<PathFinding> {
  const again = await exchange(path.source, path.destination, failed, REPEAT_LIMIT);
  const what = describeExchange(failed);
  if (again.error === undefined)
    return faultFinding(path, "", problemOf("path/lossy", { what }), "passes");
  await trace.settle();
  const seen = observe(trace, bridge);
  const { arp, flow } = flowsOf({ path, failed: again });
  // A guest sends nothing until its ARP request is answered.
  const lost =
    isIpv4(path) && flow.from.kind === "guest" && journeyOf(seen, flow, false).seen.length === 0
      ? arp
      : flow;
  const cause = await findCause(lost, seen, lost === flow ? path.peer : undefined);
  // The flags of a running broker are unknown here, but its rules show them.
  if (cause.isOurs && (path.to === "target" || cause.policy !== undefined))
    return pathFinding(path, "blocked", `by the broker's settings: ${cause.why}`);
  const symptom = failed.error === NO_ANSWER ? "got no answer" : `failed with ${failed.error}`;
  const finding = faultFinding(path, `${what} ${symptom}${lost === arp ? ", at ARP" : ""}`, cause);
  return withSteps(
    { ...finding, state: "problem" },
    journeyOf(seen, lost, false),
    journeyOf(seen, lost, true),
  );
}
