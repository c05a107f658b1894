// Changes behind a revision, over any break of the connection.

import { BrokerError, asError, toBrokerError } from "#core/errors.ts";
import { type Millis, MINUTE, SECOND, backoff } from "#core/time.ts";
import type { Interest, Subscription } from "#cluster/central-store.ts";
import type { Observation, Observed, Revision } from "#cluster/store.ts";
import { pause } from "#io/wait.ts";
import type { Members, Stream } from "./members.ts";
import type { Space } from "./space.ts";
import type { Reply, Response } from "./wire.ts";

/** After this time without a word a member is asked for one; after as long again it is left. */
const SILENCE: Millis = 5 * SECOND;
const FIRST_REST: Millis = 100;
const LONGEST_REST: Millis = 5 * SECOND;
/** etcd's number for an event that deletes. */
const DELETE = 1;
/** etcd's number for the filter that leaves out puts. */
const NO_PUT = 0;
/** Every node holds a subscription all the time. It relies on the node's renewals to find a dead member. */
const SUBSCRIBER_SILENCE: Millis = 10 * MINUTE;
const RESTART: Observation = { restart: true };

export interface Watching {
  readonly members: Members;
  readonly space: Space;
  readonly signal: AbortSignal;
  readonly trouble: (error: BrokerError) => void;
  /**
   * Whether the store still has the past that a watch has followed up to this revision, and to this change of it. Throws where
   * the reader may not look.
   */
  readonly remembers: (prefix: string, revision: Revision, last?: Observed) => Promise<boolean>;
}

export async function* watch(
  watching: Watching,
  prefix: string,
  from: Revision,
): AsyncGenerator<Observation, void, void> {
  const { members, signal, trouble, remembers } = watching;
  let behind = from;
  let last: Observed | undefined;
  for (let failures = 0; !signal.aborted; failures++) {
    try {
      // A store that went back to an earlier time would go on with other changes, or say nothing until it is there again.
      if (!(await remembers(prefix, behind, last))) return yield RESTART;
      const stream = await members.stream("Watch", signal);
      try {
        for await (const observation of observe(watching, stream, prefix, behind)) {
          yield observation;
          if ("restart" in observation) return;
          behind = observation.revision;
          last = observation.changes.at(-1);
          failures = 0;
        }
      } finally {
        stream.end();
      }
    } catch (thrown) {
      if (signal.aborted) return;
      const error = toBrokerError(thrown);
      if (error.code === "store-refused") throw error;
      if (failures === 0) trouble(interrupted(prefix, thrown));
    }
    await pause(backoff(FIRST_REST, LONGEST_REST, failures), signal);
  }
}

/** Until the connection breaks. A revision is passed on once all of it is there, however many frames it came in. */
async function* observe(
  { space }: Watching,
  stream: Stream<"Watch">,
  prefix: string,
  from: Revision,
): AsyncGenerator<Observation, void, void> {
  const create_request = {
    ...space.rangeOf(prefix),
    // Not the one behind it: where `from` itself is compacted, a deletion right behind it may be forgotten untold.
    start_revision: `${from || 1n}`,
    progress_notify: true,
    fragment: true,
  };
  stream.frames.write({ create_request });
  let gathered: Observed[] = [];
  for await (const frame of framesOf(stream)) {
    if (frame.compact_revision !== "0") return yield RESTART;
    if (frame.canceled) throw new Error(`etcd ended the watch: ${frame.cancel_reason}`);
    for (const event of frame.events) {
      const seen = observedOf(space, event);
      if (seen.revision > from) gathered.push(seen);
    }
    const last = gathered.at(-1)?.revision;
    if (last === undefined) continue;
    const whole = frame.fragment ? gathered.filter(({ revision }) => revision < last) : gathered;
    gathered = gathered.slice(whole.length);
    const revision = whole.at(-1)?.revision;
    if (revision !== undefined) yield { changes: whole, revision };
  }
}

/** All watchers share one stream. They start at the current revision, so compaction does not affect them. */
export async function* subscribeTo(
  { members, space, signal }: Pick<Watching, "members" | "space" | "signal">,
  { keys, prefixes, deletedUnder }: Interest,
): Subscription {
  const requests = [
    ...keys.map((key) => ({ key: space.keyOf(key) })),
    ...prefixes.map((prefix) => space.rangeOf(prefix)),
    ...deletedUnder.map((prefix) => ({ ...space.rangeOf(prefix), filters: [NO_PUT] })),
  ];
  // Finds a member that answers, and renews the token.
  await members.ask("Range", { key: space.keyOf("/") }, { signal });
  const stream = await members.stream("Watch", signal);
  const end = (): void => stream.end();
  stream.abandoned.addEventListener("abort", end);
  try {
    if (stream.abandoned.aborted) return;
    for (const create_request of requests) stream.frames.write({ create_request });
    let pending = requests.length;
    for await (const frame of framesOf(stream, SUBSCRIBER_SILENCE)) {
      if (frame.canceled) return;
      if (frame.created && --pending === 0) yield [];
      if (frame.events.length > 0) yield frame.events.map((event) => observedOf(space, event).key);
    }
  } finally {
    stream.abandoned.removeEventListener("abort", end);
    stream.end();
  }
}

/** Only the time in which we wait counts as silence, not that in which the reader is busy. */
async function* framesOf(
  stream: Stream<"Watch">,
  silence: Millis = SILENCE,
): AsyncGenerator<Response<"Watch">, void, void> {
  const frames = stream.frames[Symbol.asyncIterator]();
  for (;;) {
    let isAsked = false;
    const timer = setInterval(() => {
      if (isAsked) stream.leave();
      else stream.frames.write({ progress_request: {} });
      isAsked = true;
    }, silence);
    const next: IteratorResult<Response<"Watch">, unknown> = await frames
      .next()
      .finally(() => clearInterval(timer));
    if (next.done === true) return;
    yield next.value;
  }
}

function observedOf(space: Space, { type, kv }: Reply<"Event">): Observed {
  if (kv === null) throw new BrokerError("internal", "etcd reported a change without its key");
  const { key, value, revision } = space.entryOf(kv);
  return type === DELETE ? { key, revision } : { key, value, revision };
}

const interrupted = (prefix: string, thrown: unknown): BrokerError =>
  new BrokerError(
    "store-unavailable",
    `the watch of ${prefix} is interrupted: ${asError(thrown).message}`,
    { cause: thrown },
  );
