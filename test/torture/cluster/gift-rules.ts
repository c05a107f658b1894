// What may be given to guests: by one machine at a time, by whom the cloud has it with, and by nobody who was cut off for too long.

import { ip as address } from "#core/address/address.ts";
import { containsIp, parsePrefix } from "#core/address/prefix.ts";
import { fencedAfter } from "#core/cluster/reclaim-rules.ts";
import { SECOND } from "#core/time.ts";
import type { Event, MachineName } from "./history.ts";
import { type Change, type Timeline, keys, nameIn, nodeIn, sessionIn } from "./timeline.ts";

type Gift = Extract<Event, { readonly kind: "offer" | "ack" }>;

const inWords = ({ kind, machine, ip, mac }: Gift): string =>
  `${machine} ${kind === "ack" ? "gave" : "offered"} ${ip} to ${mac}`;

/** A machine was to get from its cloud what another one had. A store that was put back or emptied hears of that from the nodes first. */
export function* clashes(history: readonly Event[]): Generator<string> {
  let [era, isTold] = [1, true];
  const edits = new Set(
    history.flatMap((one) => (one.kind === "edited" ? `${one.era} ${one.revision}` : [])),
  );
  for (const event of history) {
    // Deleting a moved address's key by hand loses the same fact as an emptied store.
    if (
      event.kind === "stored" &&
      event.key.endsWith("-32") &&
      edits.has(`${event.era} ${event.revision}`)
    )
      isTold = false;
    if (event.kind === "peace") isTold = true;
    if (event.kind === "read" && event.era !== era) [era, isTold] = [event.era, false];
    if (event.kind === "clash" && isTold) yield event.what;
  }
}

/** An address with two guests of one machine. */
export function* doubled(history: readonly Event[]): Generator<string> {
  const held = new Map<string, Gift>();
  for (const event of history) {
    if (event.kind === "released") held.delete(`${event.machine} ${event.ip}`);
    if (event.kind !== "ack") continue;
    const place = `${event.machine} ${event.ip}`;
    const before = held.get(place);
    // Its lease began when it was asked for, at the earliest.
    const isCertain = before !== undefined && event.at < before.asked + before.seconds * SECOND;
    if (isCertain && before.mac !== event.mac) yield `${inWords(event)}, which ${before.mac} had`;
    held.set(place, event);
  }
}

/** All the time from question to answer the address was not this machine's in its cloud. */
export function* notItsOwn(history: readonly Event[], { clouds }: Timeline): Generator<string> {
  for (const event of history) {
    if ((event.kind !== "ack" && event.kind !== "offer") || !event.isNew) continue;
    const states = clouds.get(event.machine) ?? [];
    const first = states.findLastIndex(({ at }) => at <= event.asked);
    const meanwhile = states.slice(Math.max(0, first)).filter(({ at }) => at <= event.at);
    const had = meanwhile.some(({ holds }) =>
      holds.some((range) => containsIp(parsePrefix(range)!, address(event.ip))),
    );
    if (!had) yield `${inWords(event)}, which its cloud had taken from it`;
  }
}

/** It had not been heard of for so long that others take it for fenced, and was not until after the answer. */
export function* unfenced(
  history: readonly Event[],
  { changes, machineOf }: Timeline,
): Generator<string> {
  const silences = silencesOf(changes, machineOf);
  for (const event of history) {
    if ((event.kind !== "ack" && event.kind !== "offer") || !event.isNew) continue;
    for (const { since, until, fence } of silences.get(event.machine) ?? [])
      if (event.asked > since + fencedAfter(fence) * SECOND && event.at < until)
        yield `${inWords(event)} ${Math.round(event.asked - since)} ms after it was heard of last, and had promised ${fence} s`;
  }
}

interface Silence {
  /** It had begun by then, and ended no earlier than that. */
  readonly since: number;
  until: number;
  readonly fence: number;
}

function silencesOf(
  changes: readonly Change[],
  machineOf: Timeline["machineOf"],
): ReadonlyMap<MachineName, readonly Silence[]> {
  const silences = new Map<MachineName, Silence[]>();
  /** By node: who is heard of there. */
  const heard = new Map<string, MachineName>();
  const fences = new Map<MachineName, number>();
  let era = 0;
  for (const change of changes) {
    if (change.era !== era) {
      // Who was heard of when the store went is not known to be silent.
      for (const all of silences.values())
        for (const one of all) one.until = Math.min(one.until, change.from);
      heard.clear();
      era = change.era;
    }
    const record = nodeIn(change);
    const teller = machineOf(record?.instance ?? "");
    if (record !== undefined && teller !== undefined) fences.set(teller, record.fence);
    const node = nameIn(keys.sessions(), change.key);
    if (node === undefined) continue;
    const before = heard.get(node);
    const now = machineOf(sessionIn(change) ?? "");
    const fence = before === undefined ? 0 : (fences.get(before) ?? 0);
    if (before !== undefined && before !== now && fence > 0) {
      const silence = { since: change.at, until: Infinity, fence };
      silences.set(before, [...(silences.get(before) ?? []), silence]);
    }
    const last = silences.get(now ?? "")?.at(-1);
    if (last !== undefined) last.until = Math.min(last.until, change.from);
    if (now === undefined) heard.delete(node);
    else heard.set(node, now);
  }
  return silences;
}
