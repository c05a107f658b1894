// doctor --traffic SUBJECT --watch: summarises what happens to a guest's own packets. It sends nothing.

import { setTimeout as sleep } from "node:timers/promises";
import type { LinkFacts } from "#broker/linux/link-facts.ts";
import { type Ip, parseIp } from "#core/address/address.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { findCause } from "./causes.ts";
import {
  type End,
  type Flow,
  type Observation,
  addressMarks,
  journeyOf,
  observe,
} from "./journey.ts";
import { DNS_PORT, type Headers, dnsCodeName, isDnsAnswer } from "./packet.ts";
import {
  type PathFinding,
  faultFinding,
  pathFinding,
  untested,
  withSteps,
} from "./path-finding.ts";
import type { RunningGuest } from "./running-guest.ts";
import { poll } from "./socket.ts";
import { portState } from "./suspects.ts";
import { type Sighting, startTrace } from "./trace.ts";

const READ_EVERY: Millis = 50;
/** A packet that was first seen this shortly before the end may still be on its way, or its reply. */
const GRACE: Millis = 300;
/** How much longer the answer to a DNS query may take. */
const DNS_GRACE: Millis = 1_500;
/** DNS, NTP and QUIC. Other UDP, such as syslog, may get no answer. */
const ANSWERED_PORTS = [DNS_PORT, 123, 443];
const MAX_ROWS = 12;
/** With this many sightings, the trace may have reached its limit. */
const BUSY = 1_000;

export async function watchGuest(
  guest: RunningGuest,
  network: { readonly bridge: LinkFacts; readonly gateway: Ip },
  seconds: number,
  signal: AbortSignal,
): Promise<readonly PathFinding[]> {
  const { bridge } = network;
  const marks = (["ip", "arp"] as const).flatMap((type) => addressMarks(type, guest.ip));
  await using trace = await startTrace({
    marks,
    entries: [guest.port.ifname],
    samples: true,
  });
  for (
    const end = performance.now() + seconds * SECOND;
    performance.now() < end && !signal.aborted;
  ) {
    await sleep(READ_EVERY);
    trace.sightings();
  }
  const sent = trace
    .sightings()
    .filter(({ kind, place }) => kind === "in" && place === guest.port.ifname);
  const groups = [...Map.groupBy(sent, ({ headers }) => nameOf(headers))].toSorted(
    ([, a], [, b]) => b.length - a.length,
  );
  await sleep(GRACE);
  const queries = groups
    .slice(0, MAX_ROWS)
    .filter(([, [first]]) => first && isQuery(first.headers));
  await poll(
    DNS_GRACE,
    () =>
      queries.every(([, some]) => answersTo(some, guest, trace.sightings()).length > 0) ||
      undefined,
  );
  await trace.settle();
  const seen = observe(trace, bridge.ifname);
  const rows = await Promise.all(
    groups
      .slice(0, MAX_ROWS)
      .map(([name, some]) => summarise(name, some, guest, network.gateway, seen)),
  );
  const names = { from: guest.ip, to: "anywhere" };
  if (groups.length > MAX_ROWS)
    rows.push(
      pathFinding(names, "skipped", `${groups.length - MAX_ROWS} rarer destinations are not shown`),
    );
  if (rows.length > 0) return weighed(rows);
  const fault = await portState(guest.port, bridge);
  return [
    faultFinding(
      names,
      `no packet in ${seconds} s`,
      fault ?? problemOf("path/quiet"),
      fault ? "fails" : "skipped",
    ),
  ];
}

const isQuery = ({ protocol, destinationPort }: Headers): boolean =>
  protocol === "udp" && destinationPort === DNS_PORT;

/** The packets that reached the guest's port in answer to these. The packet socket sees all, and the trace only samples. */
function answersTo(
  sent: readonly Sighting[],
  guest: RunningGuest,
  all: readonly Sighting[],
): readonly Headers[] {
  const asked = new Set(
    sent.map(({ headers: one }) => `${one.protocol} ${one.destination} ${one.sourcePort}`),
  );
  return all
    .filter(({ kind, place }) => kind === "out" && place === guest.port.ifname)
    .map(({ headers }) => headers)
    .filter((one) => asked.has(`${one.protocol} ${one.source} ${one.destinationPort}`));
}

/** One silent server is a warning. It is a problem if no DNS server answers, or no TCP server. */
function weighed(rows: readonly PathFinding[]): PathFinding[] {
  const kindOf = ({ to, detail }: PathFinding): string | undefined =>
    /^\d+ TCP/.test(detail) ? "tcp" : to.endsWith(`:${DNS_PORT}`) ? "dns" : undefined;
  const working = new Set(rows.filter(({ result }) => result === "passes").map(kindOf));
  return rows.map((row) =>
    row.result === "fails" && kindOf(row) !== undefined && !working.has(kindOf(row))
      ? { ...row, state: "problem" }
      : row,
  );
}

/** A server's replies go to many high ports, and belong together. */
function nameOf({ protocol, destination, sourcePort, destinationPort }: Headers): string {
  if (protocol !== "tcp" && protocol !== "udp")
    return `${protocol.toUpperCase()} ${destination || "neighbours"}`;
  const port = sourcePort < destinationPort ? ` from port ${sourcePort}` : `:${destinationPort}`;
  return `${protocol.toUpperCase()} ${destination}${port}`;
}

async function summarise(
  name: string,
  sent: readonly Sighting[],
  guest: RunningGuest,
  gateway: Ip,
  all: Observation,
): Promise<PathFinding> {
  const [protocol, ...where] = name.split(" ");
  const names = { from: guest.ip, to: where.join(" ") };
  const what = `${sent.length} ${protocol} ${sent.length === 1 ? "packet" : "packets"}`;
  const { flow, seen } = sampleOf(sent, guest, gateway, all);
  const [request, reply] = [journeyOf(seen, flow, false), journeyOf(seen, flow, true)];
  const isLost = reply.seen.length > 0 ? !reply.isDelivered : !request.isDelivered;
  // Nothing need answer a broadcast, and the guards drop its copies for other VMs.
  if (/^(22[4-9]|23\d|255)\./.test(flow.to.ip))
    return untested(names, `${what} to a group, not followed`);
  const isBusy = all.sightings.some(
    ({ kind, headers }) => kind === "enter" && headers.destination === flow.to.ip,
  );
  if (isLost && request.seen.length === 1 && (isBusy || all.sightings.length > BUSY))
    return pathFinding(names, "skipped", `${what}, not among the samples that were traced`);
  const done = (finding: PathFinding) => withSteps(finding, request, reply);
  const answers = answersTo(sent, guest, all.sightings);
  const codes = answers.flatMap(({ dnsCode }) => dnsCode ?? []);
  if (!isLost && codes[0] !== undefined && !codes.some(isDnsAnswer)) {
    const fault = problemOf("path/dns-error", { code: dnsCodeName(codes[0]) });
    return done(faultFinding(names, what, { ...fault, severity: "warning" }));
  }
  if (!isLost && (reply.isDelivered || answers.length > 0))
    return done(pathFinding(names, "passes", `${what}, answered`));
  // These packets are answers themselves.
  if (!isLost && (name.includes(" from port ") || flow.port === 0))
    return done(pathFinding(names, "passes", what));
  if (!isLost && flow.protocol === "udp" && !ANSWERED_PORTS.includes(flow.serverPort))
    return done(untested(names, `${what} left the node; no answer came, and none may be due`));
  const cause = await findCause(flow, seen);
  const finding = cause.isOurs
    ? pathFinding(names, "blocked", `${what}, by the broker's settings: ${cause.why}`)
    : faultFinding(names, what, isLost ? cause : { ...cause, severity: "warning" });
  return done(finding);
}

/** The flow of a packet that was traced. Under the rate limit, only some are. A packet that a rule dropped comes first. */
function sampleOf(sent: readonly Sighting[], guest: RunningGuest, gateway: Ip, all: Observation) {
  const keyOf = ({ headers }: Sighting): string =>
    `${headers.protocol} ${headers.sourcePort} ${headers.id}`;
  const first = all.families.includes("netdev") ? "netdev ingress" : "ip prerouting";
  const traced = new Set(all.sightings.filter(({ place }) => place === first).map(keyOf));
  // Our guards drop the copies that the bridge floods to other ports.
  const drops = all.sightings.filter(({ rules }) =>
    rules.some(
      ({ table, verdict }) => verdict === "drop" && !table.startsWith("bridge cocoon-net"),
    ),
  );
  const dropped = new Set(drops.map(keyOf));
  const unanswered = new Set(
    drops.map(({ headers: one }) => `${one.source} ${one.destinationPort}`),
  );
  const stopped = sent.find((one) => dropped.has(keyOf(one)));
  // A packet that was sent while the trace started shows no path.
  const samples = sent.filter((one) => traced.has(keyOf(one)));
  const isUnanswered = ({ headers: one }: Sighting): boolean =>
    unanswered.has(`${one.destination} ${one.sourcePort}`);
  const { headers } =
    stopped ??
    samples.find(isUnanswered) ??
    sent.find(isUnanswered) ??
    samples[0] ??
    sent.reduce((earliest) => earliest);
  const ip = parseIp(headers.destination) ?? gateway;
  const from: End = { kind: "guest", ip: guest.ip, mac: guest.mac, link: guest.port.ifname };
  const flow: Flow = {
    from,
    to: { kind: ip === gateway ? "node" : "remote", ip },
    protocol: headers.protocol,
    port: headers.sourcePort,
    serverPort: headers.destinationPort,
  };
  // One request and one reply stand for all.
  const isReply = ({ headers: one }: Sighting) =>
    one.destinationPort === flow.port && (one.source === ip || one.protocol === "arp");
  const replies = all.sightings.filter(isReply);
  const reply =
    drops.find(isReply) ??
    replies.find(({ kind, place }) => kind === "enter" && place.startsWith("ip ")) ??
    replies[0];
  // A reply belongs to an earlier packet than the one that was dropped.
  const replyId = stopped === undefined ? reply?.headers.id : undefined;
  const sightings = all.sightings.filter(
    (one) => one.headers.id === (isReply(one) ? replyId : headers.id),
  );
  return { flow: { ...flow, isWatched: true }, seen: { ...all, sightings } };
}
