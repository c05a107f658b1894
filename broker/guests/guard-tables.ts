// Keeps the guard tables in the kernel. nft writes the rules once; after that only changed set elements are sent.

import { asError } from "#core/errors.ts";
import {
  GUARD_TABLES,
  type GuardRules,
  guardSets,
  guardText,
  usesTable,
} from "#broker/node/guard-rules.ts";
import type { ElementChange, NftSets, SetName } from "#broker/node/port-kernel.ts";

export interface SetElement {
  readonly set: SetName;
  readonly key: string;
}

export interface GuardTablesOptions {
  readonly sets: NftSets;
  readonly rules: () => GuardRules;
  /** Runs nft with this text. */
  readonly write: (text: string) => Promise<void>;
  /** Called after every write of the rules, with its error if it failed. */
  readonly written: (error: Error | undefined) => void;
  /** Called when another process has changed a table. */
  readonly drifted: () => void;
}

interface SetState {
  /** How many owners want each key. */
  readonly wanted: Map<string, number>;
  /** Keys in which the kernel differs from `wanted`. */
  readonly pending: Set<string>;
}

export class GuardTables {
  readonly #options: GuardTablesOptions;
  readonly #owned = new Map<string | number, readonly SetElement[]>();
  readonly #sets = new Map<SetName, SetState>();
  /** The settings of the rules in the kernel. Undefined before and during a write, and after a failed one. */
  #inForce: string | undefined;
  #writing: Promise<void> | undefined;
  #failure: Error | undefined;
  #isDirty = false;

  constructor(options: GuardTablesOptions) {
    this.#options = options;
    const rules = options.rules();
    for (const set of Object.values(guardSets))
      if (usesTable(set, rules)) this.#sets.set(set, { wanted: new Map(), pending: new Set() });
  }

  get inForce(): boolean {
    return this.#inForce !== undefined;
  }

  /** Replaces the elements that exist because of one port, MAC or address. */
  put(owner: string | number, elements: readonly SetElement[]): void {
    for (const element of elements) this.#count(element, 1);
    for (const element of this.#owned.get(owner) ?? []) this.#count(element, -1);
    if (elements.length === 0) this.#owned.delete(owner);
    else this.#owned.set(owner, elements);
  }

  /** Sends the changed elements in one batch. If the kernel refuses them, the tables are written again. */
  flush(): void {
    if (!this.inForce || !this.#isDirty) return;
    try {
      this.#send();
    } catch {
      if (this.#options.sets.writers(GUARD_TABLES) !== 0) this.#options.drifted();
      this.#rewrite();
    }
  }

  /** Resolves when the kernel has all elements, or no source check at all. Rejects if an outdated check is in the way. */
  async applied(): Promise<void> {
    this.flush();
    if (this.#writing !== undefined) await this.#writing;
    if (this.#failure !== undefined && this.#options.sets.keys(guardSets.macs) !== undefined)
      throw this.#failure;
  }

  /** Writes the tables if they are missing, outdated or were changed by another process. */
  async repair(): Promise<void> {
    if (this.#writing === undefined) {
      const writers = this.#options.sets.writers(GUARD_TABLES);
      if (this.inForce && writers !== "lost" && writers > 0) this.#options.drifted();
      if (writers !== 0 || this.#inForce !== JSON.stringify(this.#options.rules())) this.#rewrite();
    }
    await this.#writing;
  }

  #rewrite(): void {
    this.#inForce = undefined;
    this.#writing = this.#write().then(
      () => this.#finish(undefined),
      (thrown: unknown) => this.#finish(asError(thrown)),
    );
  }

  #finish(failure: Error | undefined): void {
    this.#writing = undefined;
    this.#failure = failure;
    this.#options.written(failure);
  }

  async #write(): Promise<void> {
    const { sets, write } = this.#options;
    const rules = this.#options.rules();
    const text = guardText(rules, (set) => {
      const state = this.#sets.get(set);
      if (state === undefined) return [];
      state.pending.clear();
      if (state.wanted.size <= TEXT_LIMIT) return [...state.wanted.keys()];
      for (const key of state.wanted.keys()) state.pending.add(key);
      return [];
    });
    await write(text);
    const writers = sets.writers(GUARD_TABLES);
    this.#send();
    // One writer was our nft. After a second one, the next repair must find the rules outdated.
    this.#inForce = writers !== "lost" && writers > 1 ? "" : JSON.stringify(rules);
  }

  #send(): void {
    const changes: ElementChange[] = [];
    this.#sets.forEach(({ wanted, pending }, set) => {
      if (pending.size === 0) return;
      const added: string[] = [];
      const deleted: string[] = [];
      for (const key of pending) (wanted.has(key) ? added : deleted).push(key);
      pending.clear();
      changes.push({ op: "delete", set, keys: deleted }, { op: "add", set, keys: added });
    });
    this.#isDirty = false;
    if (changes.length > 0) this.#options.sets.change(changes);
  }

  #count({ set, key }: SetElement, step: 1 | -1): void {
    const state = this.#sets.get(set);
    if (state === undefined) return;
    const before = state.wanted.get(key) ?? 0;
    if (before + step === 0) state.wanted.delete(key);
    else state.wanted.set(key, before + step);
    if (before !== 0 && before + step !== 0) return;
    if (!state.pending.delete(key)) state.pending.add(key);
    this.#isDirty = true;
  }
}

/** nft parses elements slowly. A larger set is filled over netlink, right after the rules are written. */
const TEXT_LIMIT = 8_192;
