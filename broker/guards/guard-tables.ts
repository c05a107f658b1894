// Keeps the guard tables in the kernel. nft writes the rules once; after that only changed set elements are sent.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, parsePrefix } from "#core/address/prefix.ts";
import { twinBits, twinOf } from "#core/address/twin.ts";
import { asError } from "#core/errors.ts";
import { type GuardRules, guardText, isPlainKey, usesSets } from "#broker/node/guard-rules.ts";
import { GUARD_TABLES, SOURCE_TABLE, guardSets, twinSets } from "#broker/node/guard-sets.ts";
import type { ElementChange, NftSets, SetName, TableName } from "#broker/node/port-kernel.ts";

/** Why tables could not be written, by their names. */
export type TableFailures = ReadonlyMap<string, Error>;

export interface SetElement {
  readonly set: SetName;
  readonly key: string;
}

export interface GuardTablesOptions {
  readonly sets: NftSets;
  readonly rules: () => GuardRules;
  /** Runs nft with this text. */
  readonly write: (text: string) => Promise<void>;
  /** Called after every write of the rules, also after a failed one. */
  readonly written: (failures: TableFailures, rules: GuardRules) => void;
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
  /** The settings of the last write. Undefined before and during a write. */
  #written: string | undefined;
  #writing: Promise<void> | undefined;
  readonly #failures = new Map<string, Error>();
  #isDirty = false;
  /** The IPv6 prefix of the last write. */
  #prefix: Prefix | undefined;

  constructor(options: GuardTablesOptions) {
    this.#options = options;
    const rules = options.rules();
    for (const set of [...Object.values(guardSets), ...twinSets.values()])
      if (usesSets(set, rules)) this.#sets.set(set, { wanted: new Map(), pending: new Set() });
  }

  /** Whether changed elements must wait for a write of the rules. */
  get isWriting(): boolean {
    return this.#written === undefined;
  }

  inForce({ table }: TableName): boolean {
    return this.#written !== undefined && !this.#failures.has(table);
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
    if (this.#written === undefined || !this.#isDirty) return;
    try {
      this.#send();
    } catch {
      if (this.#options.sets.writers(GUARD_TABLES) !== 0) this.#options.drifted();
      this.#rewrite(GUARD_TABLES);
    }
  }

  /** Resolves when the kernel has all elements, or no source check at all. Rejects if an outdated check is in the way. */
  async applied(): Promise<void> {
    this.flush();
    if (this.#writing !== undefined) await this.#writing;
    const failure = this.#failures.get(SOURCE_TABLE.table);
    if (failure !== undefined && this.#options.sets.keys(guardSets.macs) !== undefined)
      throw failure;
  }

  /** Writes the tables if they are missing, outdated or were changed by another process. With `retry`, also those that failed. */
  async repair(retry = true): Promise<void> {
    if (this.#writing === undefined) {
      const writers = this.#options.sets.writers(GUARD_TABLES);
      if (this.#written !== undefined && writers !== "lost" && writers > 0) this.#options.drifted();
      if (writers !== 0 || this.#written !== JSON.stringify(this.#options.rules()))
        this.#rewrite(GUARD_TABLES);
      else if (retry && this.#failures.size > 0)
        this.#rewrite(GUARD_TABLES.filter(({ table }) => this.#failures.has(table)));
    }
    await this.#writing;
  }

  #rewrite(tables: readonly TableName[]): void {
    const rules = this.#options.rules();
    this.#written = undefined;
    if (tables === GUARD_TABLES) this.#deriveTwins(parsePrefix(rules.ipv6Prefix ?? ""));
    this.#writing = this.#write(rules, tables).then((isUndisturbed) => {
      this.#writing = undefined;
      // After another writer, the next repair must find the rules outdated.
      this.#written = isUndisturbed ? JSON.stringify(rules) : "";
      this.#options.written(this.#failures, rules);
    });
  }

  #deriveTwins(prefix: Prefix | undefined): void {
    this.#prefix = prefix;
    for (const [set, twins] of twinSets) {
      this.#sets.get(twins)?.wanted.clear();
      this.#sets.get(twins)?.pending.clear();
      if (prefix !== undefined)
        for (const key of this.#sets.get(set)?.wanted.keys() ?? []) this.#countTwin(set, key, 1);
    }
    // A CNI lease of an IPv6 range is in these sets by itself.
    const cleared = new Set(twinSets.values());
    for (const elements of this.#owned.values())
      for (const element of elements) if (cleared.has(element.set)) this.#count(element, 1);
  }

  #countTwin(set: SetName, key: string, step: 1 | -1): void {
    const [prefix, twins] = [this.#prefix, twinSets.get(set)];
    if (prefix === undefined || twins === undefined) return;
    const isSourcePrefix = set === guardSets.prefixes || set === guardSets.behindVms;
    if (isSourcePrefix && twinBits(prefix) < 32) return;
    const fields = key
      .split(" . ")
      .map((value, index) =>
        set.type[index] === "ipv4_addr" ? twinOf(prefix, value as Ip) : value,
      );
    this.#count({ set: twins, key: fields.join(" . ") }, step);
  }

  /** A kernel may lack what one table needs. The other tables must work all the same. */
  async #write(
    rules: GuardRules,
    tables: readonly TableName[],
    mayRepeat = true,
  ): Promise<boolean> {
    const isWhole = this.#failures.size === 0 && (await this.#attempt(rules, tables));
    let runs = Number(isWhole);
    for (const table of isWhole ? [] : tables) runs += Number(await this.#attempt(rules, [table]));
    const writers = this.#options.sets.writers(GUARD_TABLES);
    const isUndisturbed = writers === "lost" || writers <= runs;
    try {
      this.#send();
    } catch (thrown) {
      // Another process has removed a table or set since nft wrote it, and new leases wait for their elements.
      if (!isUndisturbed && mayRepeat) {
        this.#options.drifted();
        return this.#write(rules, GUARD_TABLES, false);
      }
      for (const { table } of GUARD_TABLES) this.#failures.set(table, asError(thrown));
    }
    return isUndisturbed;
  }

  async #attempt(rules: GuardRules, tables: readonly TableName[]): Promise<boolean> {
    try {
      await this.#options.write(guardText(rules, (set) => this.#keysForText(set), tables));
      for (const { table } of tables) this.#failures.delete(table);
      return true;
    } catch (thrown) {
      for (const { table } of tables) this.#failures.set(table, asError(thrown));
      return false;
    }
  }

  /** The other keys become pending, and follow over netlink. */
  #keysForText(set: SetName): readonly string[] {
    const state = this.#sets.get(set);
    if (state === undefined) return [];
    const keys: string[] = [];
    state.pending.clear();
    for (const key of state.wanted.keys())
      if (state.wanted.size <= TEXT_LIMIT && isPlainKey(key)) keys.push(key);
      else state.pending.add(key);
    return keys;
  }

  #send(): void {
    const changes: ElementChange[] = [];
    this.#sets.forEach(({ wanted, pending }, set) => {
      if (pending.size === 0) return;
      const isAbsent = this.#prefix === undefined && set.type.includes("ipv6_addr");
      if (isAbsent || this.#failures.has(set.table)) return pending.clear();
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
    if (this.#prefix !== undefined) this.#countTwin(set, key, step);
  }
}

/** nft parses elements slowly. A larger set is filled over netlink, right after the rules are written. */
const TEXT_LIMIT = 8_192;
