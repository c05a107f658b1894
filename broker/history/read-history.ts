// Answers a question about the past from the history's files and the leases that still last.

import { setImmediate } from "node:timers/promises";
import * as z from "zod/mini";
import { recordedEvent } from "#api/contract.ts";
import {
  type HistoryAnswer,
  type HistoryQuery,
  type Holding,
  MAX_HISTORY_ENTRIES,
  holding,
  isAbout,
} from "#api/history.ts";
import { meaningsOf } from "#core/address/address.ts";
import { FLOATING_OWNER, isPlaceholder, withoutPlaceholder } from "#core/ledger/static-lease.ts";
import { parseJson } from "#core/parse-json.ts";
import { type Millis, MINUTE } from "#core/time.ts";
import type { UseSample } from "./forecast.ts";
import { type Stream, listSegments, readLines } from "./segments.ts";

const useSample = z.object({ at: z.number(), used: z.number(), size: z.number() });
/** Present leases that are examined without yielding. */
const BATCH = 1_024;

interface Search<Entry> {
  readonly schema: z.ZodMiniType<Entry>;
  /** Files that were last written before this time are skipped. */
  readonly from: Millis;
  /** Only lines with this text are parsed. */
  readonly text?: string | undefined;
  readonly matches: (entry: Entry) => boolean;
  readonly limit: number;
}

/** The newest matches, oldest first: one more than the limit if there are more. Damaged lines are skipped. */
async function scan<Entry>(
  folder: string,
  stream: Stream,
  search: Search<Entry>,
): Promise<Entry[]> {
  const text = JSON.stringify(search.text ?? "")
    .slice(1, -1)
    .toLowerCase();
  const found: Entry[] = [];
  for (const segment of (await listSegments(folder, stream)).reverse()) {
    // File times are coarser than those of the entries.
    if (segment.written < search.from - MINUTE) continue;
    for (const line of (await readLines(segment)).toReversed()) {
      if (line === "" || !line.toLowerCase().includes(text)) continue;
      const { data } = z.safeParse(search.schema, parseJson(line));
      if (data !== undefined && search.matches(data) && found.push(data) > search.limit)
        return found.reverse();
    }
  }
  return found.reverse();
}

export async function readHistory(
  folder: string,
  query: HistoryQuery,
  present: Iterable<Holding>,
): Promise<HistoryAnswer> {
  const [subject, mac] = query.subject === undefined ? [] : meaningsOf(query.subject);
  if (mac === undefined) return readAbout(folder, { ...query, subject }, present);
  const held = [...present];
  const named = await readAbout(folder, query, held);
  return named.holdings.length + named.events.length > 0
    ? named
    : readAbout(folder, { ...query, subject: mac }, held);
}

async function readAbout(
  folder: string,
  query: HistoryQuery,
  present: Iterable<Holding>,
): Promise<HistoryAnswer> {
  const { subject, at, since = 0, only, limit = MAX_HISTORY_ENTRIES } = query;
  const concerns = (entry: Readonly<Record<string, unknown>>): boolean =>
    subject === undefined || isAbout(entry, subject);
  const held = (one: Holding): boolean =>
    one.since <= (at ?? Infinity) && (one.ended ?? Infinity) > (at ?? since) && concerns(one);
  const read = async <Entry>(
    stream: Stream,
    search: Omit<Search<Entry>, "limit">,
  ): Promise<Entry[]> => {
    if (only !== undefined && only !== stream) return [];
    const whole = { ...search, text: subject, limit };
    return (await scan(folder, stream, whole)).concat(await scan(folder, "excess", whole));
  };
  const holdings = await read("holdings", { schema: holding, from: at ?? since, matches: held });
  // A lease that ends during the search is in both sources.
  const ended = new Set(holdings.map(keyOf));
  let examined = 0;
  for (const one of only === "events" ? [] : present) {
    if (held(one) && !ended.has(keyOf(one))) holdings.push(one);
    if (++examined % BATCH === 0) await setImmediate();
  }
  const events = await read("events", {
    schema: recordedEvent,
    from: since,
    matches: (event) => event.at >= since && event.at <= (at ?? Infinity) && concerns(event),
  });
  const isPresent = (one: Holding): number => Number(one.ended === undefined);
  return {
    holdings: holdings
      .sort((one, other) => isPresent(one) - isPresent(other) || one.since - other.since)
      .slice(-limit)
      .map((one) =>
        isPlaceholder(one.ip, one.mac) ? { ...one, owner: FLOATING_OWNER, mac: undefined } : one,
      ),
    events: events
      .sort((one, other) => one.at - other.at)
      .slice(-limit)
      .map(withoutPlaceholder),
    truncated: holdings.length > limit || events.length > limit,
    begins: await beginning(folder),
  };
}

const keyOf = ({ ip, since, owner }: Holding): string => `${ip} ${since} ${owner}`;

/** The end of the oldest holding once holdings have been pruned; before that, the first sample of the pool. */
async function beginning(folder: string): Promise<Millis | undefined> {
  const [oldest] = await listSegments(folder, "holdings");
  const first =
    oldest !== undefined && oldest.number > 1 ? oldest : (await listSegments(folder, "use"))[0];
  for (const line of first === undefined ? [] : await readLines(first)) {
    const entry = parseJson(line);
    const time = z.safeParse(holding, entry).data?.ended ?? z.safeParse(useSample, entry).data?.at;
    if (time !== undefined) return time;
  }
  return undefined;
}

export const readUse = (folder: string, from: Millis): Promise<UseSample[]> =>
  scan(folder, "use", {
    schema: useSample,
    from,
    matches: ({ at }) => at >= from,
    limit: MAX_HISTORY_ENTRIES,
  });
