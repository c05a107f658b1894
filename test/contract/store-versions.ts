// The one order in which a central store can have made its changes, given what its clients asked and were told.

import { isDeepStrictEqual } from "node:util";
import { expect } from "vitest";
import type { Condition, Entry, Observed, Revision } from "#cluster/store.ts";
import type { Asked, Call, Event, History } from "./store-history.ts";

/** Where an event stands in the history, and the newest revision that anybody had been told of before. */
export interface Moment {
  readonly at: number;
  readonly behind: Revision;
  /** The event's transaction has been asked for more than once by now. */
  readonly isRepeat: boolean;
}
export type Moments = ReadonlyMap<Event, Moment>;

/** All keys between one change of the store and the next. */
export interface Version {
  readonly revision: Revision;
  /** It was not there before that moment. */
  readonly began: number;
  readonly entries: ReadonlyMap<string, Entry>;
  readonly changes: readonly Observed[];
  /** Undefined where the end of a session took its keys. */
  readonly by?: Try;
}

/** A transaction, however often it was asked for. */
interface Try {
  readonly client: string;
  readonly asked: Asked;
  readonly began: Moment;
  /** The revision at which it was made, and since when that is known. */
  made?: { readonly revision: Revision; readonly told: number };
  isRefused: boolean;
  /** Calls that ended with nothing done. */
  failures: number;
  calls: number;
}

export function versionsOf(history: History, moments: Moments): readonly Version[] {
  const tries = triesOf(history, moments);
  const made = new Map<Revision, Try>();
  for (const one of tries) {
    if (one.made === undefined) continue;
    const { revision } = one.made;
    expect(made.has(revision), `revision ${revision} given twice`).toBe(false);
    expect(revision, "a revision older than one known before").toBeGreaterThan(one.began.behind);
    made.set(revision, one);
  }
  const seen = changesSeen(history);
  const open = new Set(tries.filter(isOpen));
  const held = new Set<string>();
  const versions: Version[] = [{ revision: 0n, began: -1, entries: new Map(), changes: [] }];
  for (const revision of [...new Set([...made.keys(), ...seen.keys()])].toSorted(byNumber)) {
    const { entries, began } = versions.at(-1) ?? expect.unreachable("there is a first one");
    const changes = [...(seen.get(revision)?.values() ?? [])];
    const by = made.get(revision) ?? [...open].find((one) => explains(one, entries, changes));
    if (by === undefined) {
      // Nobody asked for it: then it is the end of a session.
      const strange = changes.filter((one) => "value" in one || !held.has(one.key));
      expect(strange, "changes that nobody asked for, or that were made twice").toEqual([]);
      versions.push({ revision, began, entries: applied(entries, changes), changes });
      continue;
    }
    open.delete(by);
    const isRight = by.asked.conditions.every((condition) => holds(condition, entries));
    expect(isRight, `${by.asked.id} made against its conditions`).toBe(true);
    for (const { key, session } of by.asked.changes)
      if (session === undefined) held.delete(key);
      else held.add(key);
    const own = effectOf(by.asked, entries, revision);
    versions.push({
      revision,
      began: Math.max(began, by.began.at),
      entries: applied(entries, own),
      changes: own,
      by,
    });
  }
  return versions;
}

function triesOf(history: History, moments: Moments): readonly Try[] {
  const tries = new Map<string, Try>();
  const tryOf = (call: Call): Try | undefined =>
    call.kind === "transaction" ? tries.get(call.asked.id) : undefined;
  for (const [at, event] of history.entries()) {
    if (event.kind === "transaction") {
      const { client, asked } = event;
      const began = moments.get(event) ?? expect.unreachable("no moment");
      const one = tries.get(asked.id) ?? {
        client,
        asked,
        began,
        isRefused: false,
        failures: 0,
        calls: 0,
      };
      one.calls++;
      tries.set(asked.id, one);
    } else if (event.kind === "failed" && event.code !== "outcome-unknown") {
      const one = tryOf(event.to);
      if (one !== undefined) one.failures++;
    } else if (event.kind === "outcome") {
      const one = tryOf(event.to) ?? expect.unreachable("an answer to no transaction");
      const { outcome } = event;
      const known = one.made;
      if (outcome.made) one.made ??= { revision: outcome.revision, told: at };
      else one.isRefused = true;
      // Whoever asked before that was known may have been refused before it was made.
      const isBound = outcome.made || (known?.told ?? at) < (moments.get(event.to)?.at ?? 0);
      if (known !== undefined && isBound)
        expect(outcome, `${one.asked.id} decided twice`).toEqual({
          made: true,
          revision: known.revision,
        });
    }
  }
  return [...tries.values()];
}

/** Nobody was told what became of it, and it may have been made. */
const isOpen = ({ made, isRefused, failures, calls }: Try): boolean =>
  made === undefined && !isRefused && failures < calls;

function explains(
  { asked }: Try,
  entries: ReadonlyMap<string, Entry>,
  changes: readonly Observed[],
): boolean {
  const [revision] = changes.map((one) => one.revision);
  if (revision === undefined || !asked.conditions.every((one) => holds(one, entries))) return false;
  const byKey = (some: readonly Observed[]) => new Map(some.map((one) => [one.key, one]));
  return isDeepStrictEqual(byKey(effectOf(asked, entries, revision)), byKey(changes));
}

function effectOf(
  { changes }: Asked,
  entries: ReadonlyMap<string, Entry>,
  revision: Revision,
): readonly Observed[] {
  return changes.flatMap(({ key, value }): Observed[] => {
    if (value !== undefined) return [{ key, value, revision }];
    return entries.has(key) ? [{ key, revision }] : [];
  });
}

function applied(
  entries: ReadonlyMap<string, Entry>,
  changes: readonly Observed[],
): ReadonlyMap<string, Entry> {
  const next = new Map(entries);
  for (const one of changes)
    if ("value" in one) next.set(one.key, one);
    else next.delete(one.key);
  return next;
}

/** What all watches brought, by its revision. */
function changesSeen(history: History): ReadonlyMap<Revision, ReadonlyMap<string, Observed>> {
  const seen = new Map<Revision, Map<string, Observed>>();
  for (const event of history)
    if (event.kind === "observed" && "changes" in event.observation)
      for (const one of event.observation.changes) {
        const others = seen.get(one.revision) ?? new Map<string, Observed>();
        seen.set(one.revision, others.set(one.key, one));
      }
  return seen;
}

export function holds({ key, is }: Condition, entries: ReadonlyMap<string, Entry>): boolean {
  const entry = entries.get(key);
  if (is === "absent") return entry === undefined;
  return is === "present" ? entry !== undefined : entry?.revision === is;
}

const byNumber = (one: bigint, other: bigint): number => Number(one - other);
