// What a central store may have told its clients: one order of all its changes explains every answer, and no two machines come to
// serve the same addresses by it.

import { inspect, isDeepStrictEqual } from "node:util";
import { expect } from "vitest";
import { Keys } from "#cluster/keys.ts";
import type { Entry, Observation, Observed, Page, PageOptions, Revision } from "#cluster/store.ts";
import { checkCluster } from "./cluster-rules.ts";
import type { Call, Event, History, Told } from "./store-history.ts";
import { type Moment, type Moments, type Version, holds, versionsOf } from "./store-versions.ts";

type Entries = ReadonlyMap<string, Entry>;

/**
 * The history must be whole: nothing changed the store but what is in it, and its watches went on to the last change. `keys`: where
 * a cluster stands in the store.
 */
export function checkHistory(history: History, keys = new Keys()): void {
  const moments = momentsOf(history);
  const versions = versionsOf(history, moments);
  const watches = new Map<Call, Observation[]>();
  for (const event of history) {
    if (event.kind === "watch") watches.set(event, []);
    if (event.kind === "observed") watches.get(event.to)?.push(event.observation);
    else if ("to" in event) checkAnswer(event, versions, moments);
  }
  const nodes = new Set(history.flatMap(({ kind, client }) => (kind === "joined" ? client : [])));
  for (const [call, observations] of watches)
    checkWatch(call, observations, versions, nodes.has(call.client));
  checkCluster(history, versions, keys);
}

function momentsOf(history: History): Moments {
  let behind = 0n;
  const moments = new Map<Event, Moment>();
  const calls = new Map<string, number>();
  for (const [at, event] of history.entries()) {
    if (event.kind === "transaction")
      calls.set(event.asked.id, (calls.get(event.asked.id) ?? 0) + 1);
    const call = "to" in event ? event.to : event;
    const isRepeat = call.kind === "transaction" && (calls.get(call.asked.id) ?? 0) > 1;
    moments.set(event, { at, behind, isRepeat });
    for (const revision of revisionsIn(event)) if (revision > behind) behind = revision;
  }
  return moments;
}

function revisionsIn(event: Event): readonly Revision[] {
  switch (event.kind) {
    case "outcome":
      return event.outcome.made ? [event.outcome.revision] : [];
    case "listed":
      return [event.page.revision];
    case "found":
      return event.found.flatMap((entry) => entry?.revision ?? []);
    case "observed":
      return "revision" in event.observation ? [event.observation.revision] : [];
    default:
      return [];
  }
}

/** It was right at some moment between its question and itself. */
function checkAnswer(answer: Told, versions: readonly Version[], moments: Moments): void {
  const { behind } = moments.get(answer.to) ?? expect.unreachable("an answer to no question");
  const { at: ended, isRepeat } = moments.get(answer) ?? expect.unreachable("no moment");
  const revision = answer.kind === "listed" ? answer.page.revision : behind;
  const what = inspect(answer, { depth: 6 });
  expect(revision, `older than what was known: ${what}`).toBeGreaterThanOrEqual(behind);
  const first = versions.findLastIndex((version) => version.revision <= revision);
  const last = versions.findLastIndex(({ began }) => began < ended);
  const possible = versions.slice(first, answer.kind === "listed" ? first + 1 : last + 1);
  for (const holdsThen of claimsOf(answer, isRepeat))
    if (!possible.some(({ entries }) => holdsThen(entries)))
      expect(possible, `no moment explains ${what}`).toBe("one that explains it");
}

/** Each may be of another moment: many keys are read in several steps. */
function claimsOf(answer: Told, isRepeat: boolean): readonly ((entries: Entries) => boolean)[] {
  const { to } = answer;
  if (answer.kind === "found" && to.kind === "get")
    return to.keys.map((key, index) => (entries) => {
      return isDeepStrictEqual(entries.get(key), answer.found[index]);
    });
  if (answer.kind === "listed" && to.kind === "page")
    return [(entries) => isPage(answer.page, { prefix: to.prefix, ...to.options }, entries)];
  if (answer.kind !== "outcome" || answer.outcome.made || to.kind !== "transaction") return [];
  const { conditions } = to.asked;
  const { seen } = answer.outcome;
  return [
    (entries) =>
      // Any call of a repeated transaction may get the refusal that another call caused.
      (isRepeat || !conditions.every((condition) => holds(condition, entries))) &&
      isDeepStrictEqual(
        seen,
        conditions.map(({ key }) => entries.get(key)),
      ),
  ];
}

function isPage(
  { entries, more }: Page,
  { prefix, after, limit }: PageOptions & { readonly prefix: string },
  all: Entries,
): boolean {
  const behind = [...all.values()]
    .filter(({ key }) => key.startsWith(prefix) && (after === undefined || inBytes(key, after) > 0))
    .toSorted((one, other) => inBytes(one.key, other.key));
  return isDeepStrictEqual(entries, behind.slice(0, limit)) && more === behind.length > limit;
}

/** It brought every change behind its beginning once and in order: a view that is built by it is what a fresh list shows. */
function checkWatch(
  call: Call,
  observations: readonly Observation[],
  versions: readonly Version[],
  /** A node's watch ends with the node, before the last change. */
  endsEarly: boolean,
): void {
  if (call.kind !== "watch") return;
  const { prefix, from } = call;
  const seen: Observed[] = [];
  let before = from;
  for (const one of observations) {
    if ("restart" in one) return expect.unreachable("nothing was forgotten");
    for (const { revision } of one.changes) {
      expect(revision, "a revision in two parts").toBeGreaterThan(before);
      expect(revision, "a change behind its observation").toBeLessThanOrEqual(one.revision);
    }
    before = one.revision;
    seen.push(...one.changes);
  }
  const expected = versions
    .filter(({ revision }) => revision > from && (!endsEarly || revision <= before))
    .flatMap(({ changes }) => changes.filter(({ key }) => key.startsWith(prefix)).toSorted(byKey));
  // Within a revision they have no order.
  const inOrder = seen.every(({ revision }, at) => revision >= (seen[at - 1]?.revision ?? 0n));
  expect(inOrder, "changes in the order of their revisions").toBe(true);
  expect(
    seen.toSorted((one, other) => Number(one.revision - other.revision) || byKey(one, other)),
    "what a watch brought",
  ).toEqual(expected);
}

const byKey = (one: Observed, other: Observed): number => inBytes(one.key, other.key);
const inBytes = (one: string, other: string): number =>
  Buffer.compare(Buffer.from(one), Buffer.from(other));
