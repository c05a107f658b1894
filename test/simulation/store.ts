// A central store in memory that behaves like etcd. It can be slow, unreachable, lose an answer, end sessions and go back to a snapshot.

import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { checkTransaction } from "#cluster/check-transaction.ts";
import { Keys } from "#cluster/keys.ts";
import type {
  Entry,
  Observation,
  Observed,
  Outcome,
  Session,
  Store,
  Transaction,
} from "#cluster/store.ts";
import { subscribe } from "#cluster/subscribe.ts";
import { pause } from "#io/wait.ts";
import { currentProcess, outside, sleep, time } from "./time.ts";

/** After this time a call to an unreachable store fails. */
const TIME_LIMIT = 2_000;

export interface Snapshot {
  revision: bigint;
  readonly entries: Map<string, Entry & { readonly session: string | undefined }>;
  /** Their lengths in milliseconds. */
  readonly sessions: Map<string, number>;
  /** The revisions of the transactions that were made, by ID. */
  readonly made: Map<string, bigint>;
}

/** One machine's way to the store. */
export interface StorePath {
  isCut: boolean;
  /** It reaches the store no earlier. */
  reconnectsAt?: number;
  /** The longest time that a request or an answer takes. */
  delay: number;
  /** So many of the next transactions are made, and get no answer. */
  answersToLose: number;
}

const byBytes = (one: string, other: string) =>
  Buffer.compare(Buffer.from(one), Buffer.from(other));

const copyOf = ({ revision, entries, sessions, made }: Snapshot): Snapshot => ({
  revision,
  entries: new Map(entries),
  sessions: new Map(sessions),
  made: new Map(made),
});

export class StoreServer {
  state: Snapshot = { revision: 1n, entries: new Map(), sessions: new Map(), made: new Map() };
  isDown = false;
  /** The changes of each revision after `logBegins`. A restore or a compaction begins another array. */
  log: (readonly Observed[])[] = [];
  logBegins = 1n;
  onChange: (changes: readonly Observed[]) => void = () => undefined;
  readonly waiting = new Set<() => void>();
  readonly #expiries = new Map<string, NodeJS.Timeout>();
  #lastSession = 0;

  snapshot(): Snapshot {
    return copyOf(this.state);
  }

  /** As in etcd, the snapshot's sessions begin again. */
  restore(snapshot: Snapshot): void {
    this.state = copyOf(snapshot);
    for (const id of this.state.sessions.keys()) this.renew(id);
    this.compact(this.state.revision);
  }

  compact(revision: bigint): void {
    const kept = Number(this.state.revision - revision);
    this.log = this.log.slice(this.log.length - kept);
    this.logBegins = revision;
    for (const wake of this.waiting) wake();
  }

  get(key: string): Entry | undefined {
    const entry = this.state.entries.get(key);
    return entry && { key, value: entry.value, revision: entry.revision };
  }

  under(prefix: string): Entry[] {
    const keys = [...this.state.entries.keys()].filter((key) => key.startsWith(prefix));
    return keys.toSorted(byBytes).map((key) => this.get(key)!);
  }

  transact({ id, conditions, changes }: Transaction): Outcome {
    const { made, sessions } = this.state;
    if (made.has(id)) return { made: true, revision: made.get(id)! };
    const seen = conditions.map(({ key }) => this.get(key));
    const holds = conditions.every(({ is, value }, at) => {
      const entry = seen[at];
      if (typeof is === "string") return (entry !== undefined) === (is === "present");
      return entry?.revision === is && (value ?? entry.value) === entry.value;
    });
    if (!holds) return { made: false, seen };
    if (changes.some(({ session }) => session !== undefined && !sessions.has(session.id)))
      throw new BrokerError("store-refused", "the session has ended");
    this.#apply(changes);
    made.set(id, this.state.revision);
    return { made: true, revision: this.state.revision };
  }

  grant(length: number): string {
    const id = String(++this.#lastSession);
    this.state.sessions.set(id, length);
    this.renew(id);
    return id;
  }

  renew(id: string): boolean {
    const length = this.state.sessions.get(id);
    clearTimeout(this.#expiries.get(id));
    const expire = () => void (this.isDown ? this.renew(id) : this.end(id));
    if (length !== undefined)
      outside.run(() => this.#expiries.set(id, setTimeout(expire, length).unref()));
    return length !== undefined;
  }

  end(id: string): void {
    this.state.sessions.delete(id);
    const keys = [...this.state.entries.values()].filter(({ session }) => session === id);
    if (keys.length > 0) this.#apply(keys.map(({ key }) => ({ key })));
  }

  #apply(changes: Transaction["changes"]): void {
    const { entries } = this.state;
    const revision = ++this.state.revision;
    const observed = changes.flatMap(({ key, value, session }): Observed | [] => {
      if (value === undefined) return entries.delete(key) ? { key, revision } : [];
      entries.set(key, { key, value, revision, session: session?.id });
      return { key, value, revision };
    });
    this.log.push(observed);
    this.onChange(observed);
    for (const wake of this.waiting) wake();
  }
}

const unreachable = () => new BrokerError("store-unavailable", "the store does not answer");

export function connect(server: StoreServer, path: StorePath): CentralStore {
  const closed = new AbortController();
  const isAway = () => path.isCut || server.isDown || time.now < (path.reconnectsAt ?? 0);
  const travel = () => sleep(1 + time.random.below(path.delay));
  let highest = 0n;
  let lastMade: string | undefined;
  let isRolledBack = false;

  async function call<Answer>(ask: () => Answer, lost = unreachable): Promise<Answer> {
    const before = highest;
    await travel();
    if (closed.signal.aborted) throw unreachable();
    if (isAway()) return sleep(TIME_LIMIT).then(() => Promise.reject(unreachable()));
    isRolledBack ||= server.state.revision < before;
    const answer = ask();
    if (server.state.revision > highest) highest = server.state.revision;
    await travel();
    return isAway() ? sleep(TIME_LIMIT).then(() => Promise.reject(lost())) : answer;
  }

  function requireIntact(): void {
    isRolledBack ||= lastMade !== undefined && !server.state.made.has(lastMade);
    if (isRolledBack) throw new BrokerError("store-refused", "the store was restored");
  }

  async function session(seconds: number, renewWithin = Infinity): Promise<Session> {
    const length = seconds * 1_000;
    let deadline = performance.now() + length;
    const id = await call(() => server.grant(length));
    const ended = new AbortController();
    const over = AbortSignal.any([ended.signal, closed.signal]);
    async function keepAlive() {
      while (!over.aborted) {
        await pause(Math.min(length / 3, renewWithin), over);
        if (over.aborted) break;
        const sent = performance.now();
        const isKnown = await call(() => server.renew(id)).catch(() => undefined);
        if (isKnown === true) deadline = sent + length;
        else if (isKnown === false || performance.now() > deadline) break;
      }
      ended.abort("ended");
    }
    void keepAlive();
    return {
      id,
      ended: ended.signal,
      deadline: () => deadline,
      async close() {
        deadline = Math.min(deadline, performance.now());
        ended.abort("closed");
        await call(() => server.end(id));
      },
    };
  }

  async function* watch(
    prefix: string,
    from: bigint,
    signal: AbortSignal,
  ): AsyncIterable<Observation> {
    const over = AbortSignal.any([signal, closed.signal]);
    const { state } = server;
    const { promise: aborted, resolve: abort } = Promise.withResolvers<void>();
    over.addEventListener("abort", () => abort(), { once: true });
    for (let seen = from; !over.aborted;) {
      if (isAway()) await pause(500, over);
      else if (server.state !== state || seen < server.logBegins)
        return yield { restart: true } as const;
      else if (seen < state.revision) {
        const all = server.log.slice(Number(seen - server.logBegins)).flat();
        const changes = all.filter(({ key }) => key.startsWith(prefix));
        seen = state.revision;
        if (changes.length > 0) yield { changes, revision: seen };
      } else {
        const { promise: changed, resolve } = Promise.withResolvers<void>();
        server.waiting.add(resolve);
        await Promise.race([changed, aborted]);
        server.waiting.delete(resolve);
        await travel();
      }
    }
  }

  const store: Store = {
    get: (keys) => call(() => keys.map((key) => server.get(key))),
    range: (prefix, { limit, after }) =>
      call(() => {
        const all = server
          .under(prefix)
          .filter(({ key }) => after === undefined || byBytes(key, after) > 0);
        const { revision } = server.state;
        return { entries: all.slice(0, limit), revision, more: all.length > limit };
      }),
    async transaction(transaction) {
      checkTransaction(transaction);
      const unknown = () => new BrokerError("outcome-unknown", "the store's answer was lost");
      const outcome = await call(() => {
        requireIntact();
        currentProcess().wrote();
        return server.transact(transaction);
      }, unknown);
      if (path.answersToLose > 0 && path.answersToLose-- > 0) throw unknown();
      if (outcome.made) lastMade = transaction.id;
      return outcome;
    },
    watch,
    session,
    [Symbol.asyncDispose]: async () => closed.abort("closed"),
  };
  const central = { store, keys: new Keys(), servers: ["simulated"] };
  return {
    ...central,
    requireIntact: () => call(requireIntact),
    subscribe: (interest, signal) => subscribe(central, interest, signal),
  };
}
