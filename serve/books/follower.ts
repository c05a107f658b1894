// Keeps a view of the books up to date, over breaks of the connection and over changes that the store forgot.

import type { CentralStore } from "#cluster/central-store.ts";
import { LATEST, OBJECT_PREFIXES } from "#cluster/pools-backup.ts";
import { pagesOf } from "#cluster/read-all.ts";
import type { Observation, Revision } from "#cluster/store.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { pause } from "#io/wait.ts";
import { CLUSTER_KEYS } from "./cluster-objects.ts";
import { View } from "./view.ts";

/** Objects of one kind. */
const MAX_OBJECTS = 1_000_000;
const READ = [...OBJECT_PREFIXES, "guards/", ...CLUSTER_KEYS];
const AFTER_FAILURE: Millis = SECOND;

/** Longer than a store takes to choose a new leader: nobody waits for ever for a change that does not come. */
const PATIENCE: Millis = 30 * SECOND;

interface Waiting {
  readonly revision: Revision;
  /** With an error: it does not come. */
  readonly end: (error?: BrokerError) => void;
}

export class Follower implements AsyncDisposable {
  readonly #central: CentralStore;
  readonly #trouble: (error: BrokerError) => void;
  readonly #closing = new AbortController();
  #view: View;
  readonly #waiting = new Set<Waiting>();
  #following: Promise<void> = Promise.resolve();

  private constructor(central: CentralStore, trouble: (error: BrokerError) => void, view: View) {
    this.#central = central;
    this.#trouble = trouble;
    this.#view = view;
  }

  /** Resolves once the view is what the store is. */
  static async open(
    central: CentralStore,
    trouble: (error: BrokerError) => void,
  ): Promise<Follower> {
    const follower = new Follower(central, trouble, new View([], 0n, () => undefined));
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    follower.#following = follower.#follow(resolve, reject);
    await promise;
    return follower;
  }

  get view(): View {
    return this.#view;
  }

  /** Resolves when the view has seen everything that was answered before. */
  async fresh(): Promise<void> {
    const [latest] = await this.#central.store.get([this.#key(LATEST)]);
    if (latest !== undefined) await this.seen(latest.revision);
  }

  /** Throws `store-unavailable` when the view stays behind. */
  seen(revision: Revision): Promise<void> {
    if (this.#view.revision >= revision) return Promise.resolve();
    if (this.#closing.signal.aborted) return Promise.reject(closed());
    return new Promise((resolve, reject) => {
      const end = (error?: BrokerError): void => {
        clearTimeout(timer);
        this.#waiting.delete(one);
        if (error === undefined) resolve();
        else reject(error);
      };
      const timer = setTimeout(() => end(late()), PATIENCE);
      const one = { revision, end };
      this.#waiting.add(one);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    this.#view.feed.end();
    for (const { end } of this.#waiting) end(closed());
    await this.#following;
  }

  async #follow(onReady: () => void, onFailure: (error: unknown) => void): Promise<void> {
    const { signal } = this.#closing;
    let isReady = false;
    while (!signal.aborted)
      try {
        const { view, latest } = await this.#read();
        const show = () => {
          view.begin();
          this.#view.feed.end();
          this.#view = view;
          isReady = true;
          onReady();
          this.#tell();
        };
        if (view.revision >= latest) show();
        const watch = this.#central.store.watch(
          `${this.#central.keys.root}/`,
          view.revision,
          signal,
        );
        for await (const observation of watch) {
          if ("restart" in observation) break;
          this.#observe(view, observation);
          if (this.#view === view) this.#tell();
          else if (view.revision >= latest) show();
        }
      } catch (thrown) {
        if (!isReady) return onFailure(thrown);
        if (signal.aborted) return;
        this.#trouble(toBrokerError(thrown));
        await pause(AFTER_FAILURE, signal);
      }
  }

  /** A view, and the revision from which on it is of one moment. */
  async #read(): Promise<{ readonly view: View; readonly latest: Revision }> {
    const { store } = this.#central;
    const { revision } = await store.range(this.#key(LATEST), { limit: 1 });
    const view = new View([], revision, (key, fault) => this.#nonsense(key, fault));
    // Page by page: all texts together are larger than the view.
    const load = async (prefix: string): Promise<void> => {
      let count = 0;
      for await (const { entries } of pagesOf(store, prefix)) {
        count += entries.length;
        if (count > MAX_OBJECTS) throw tooMany(prefix);
        view.load(entries.map((entry) => [this.#behindRoot(entry.key), entry]));
      }
    };
    await Promise.all(READ.map((prefix) => load(this.#key(prefix))));
    const [latest] = await store.get([this.#key(LATEST)]);
    return { view, latest: latest?.revision ?? 0n };
  }

  #observe(view: View, { changes, revision }: Exclude<Observation, { restart: true }>): void {
    view.observe(
      changes.map((change) => [this.#behindRoot(change.key), change] as const),
      revision,
    );
  }

  #tell(): void {
    for (const { revision, end } of this.#waiting) if (revision <= this.#view.revision) end();
  }

  #nonsense(key: string, fault: string): void {
    const { keys } = this.#central;
    this.#trouble(
      new BrokerError("store-refused", `${keys.shown(this.#key(key))} is invalid: ${fault}`, {
        hint: "correct the entry, or delete it if its addresses are unused (docs/pools-operate.md)",
      }),
    );
  }

  readonly #key = (key: string): string => `${this.#central.keys.root}/${key}`;
  readonly #behindRoot = (key: string): string => key.slice(this.#central.keys.root.length + 1);
}

const tooMany = (prefix: string): BrokerError =>
  new BrokerError("store-refused", `${prefix} has more than ${MAX_OBJECTS} entries`, {
    hint: "if another program writes there, give cocoon-net its own prefix in --store",
  });

const closed = (): BrokerError =>
  new BrokerError("store-unavailable", "the server is shutting down");

const late = (): BrokerError =>
  new BrokerError(
    "store-unavailable",
    `the store has reported no changes for ${PATIENCE / SECOND} s`,
    { hint: "check the store: cocoon-net store check" },
  );
