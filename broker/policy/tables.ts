// Keeps the policy tables in the kernel. nft writes the rules; set elements go over netlink, without a wait.

import { asError } from "#core/errors.ts";
import { allDomains } from "#core/policy/domains.ts";
import type { Policy } from "#core/policy/policy.ts";
import type { ElementChange, NftSets, TableName } from "#broker/node/port-kernel.ts";
import { domainElements } from "./domain-sets.ts";
import type { PolicyRules } from "./rule-parts.ts";
import {
  DIVERT_TABLE,
  POLICY_TABLE,
  POLICY_TABLES,
  type PolicyElement,
  hasPolicyTable,
} from "#broker/node/policy-sets.ts";
import { fitsText, rulesText, wholeText } from "./table-text.ts";

const NOTHING: Policy = { out: [], in: [] };

export interface PolicyTablesOptions {
  /** `writers` must have a subscription of its own, because it consumes the notifications. */
  readonly sets: NftSets;
  /** Runs nft with this text. */
  readonly write: (text: string) => Promise<void>;
  /** Whether the kernel is known to have the bridge family. */
  readonly hasBridgeFamily: () => boolean;
  /** Called when another process has changed a table, or the kernel has refused an element. */
  readonly drifted: () => void;
}

const idOf = ({ set, key, policy = "" }: PolicyElement): string => `${set.set} ${policy} ${key}`;

export class PolicyTables {
  /** Why the bridge table is missing beside the inet table. */
  bridgeFailure: Error | undefined;
  readonly #options: PolicyTablesOptions;
  readonly #owned = new Map<string | number, readonly PolicyElement[]>();
  /** With the number of owners that want each. */
  readonly #wanted = new Map<string, { readonly element: PolicyElement; count: number }>();
  /** The elements in which the kernel differs from `#wanted`. */
  readonly #pending = new Map<string, PolicyElement>();
  /** The policies whose chains the kernel has. Undefined before the first write. */
  #policies: PolicyRules["policies"] | undefined;
  /** The rules that the kernel has. Undefined if they are in doubt. */
  #text: string | undefined;
  /** False while the tables must be replaced whole. */
  #isIntact = false;
  /** What nft is writing now. */
  #writing: "rules" | "tables" | undefined;

  constructor(options: PolicyTablesOptions) {
    this.#options = options;
  }

  /** Whether the kernel has the rules of the last write, and every element. */
  get isCurrent(): boolean {
    return this.#isIntact && this.#text !== undefined && this.#pending.size === 0;
  }

  /** Whether an element may lead to the policy now. */
  has(policy: string): boolean {
    return this.#policies?.has(policy) ?? true;
  }

  /** Replaces the elements that exist because of one address, MAC or port. */
  put(owner: string | number, elements: readonly PolicyElement[]): void {
    for (const element of elements) this.#count(element, 1);
    for (const element of this.#owned.get(owner) ?? []) this.#count(element, -1);
    if (elements.length === 0) this.#owned.delete(owner);
    else this.#owned.set(owner, elements);
  }

  /** Sends the changed elements in one batch. */
  flush(): void {
    if (this.#pending.size === 0 || this.#policies === undefined || this.#writing === "tables")
      return;
    const changes = new Map<string, ElementChange & { keys: string[] }>();
    for (const [id, { set, key, policy }] of this.#pending) {
      if (this.bridgeFailure !== undefined && set.family === DIVERT_TABLE.family) continue;
      const op = this.#wanted.has(id) ? "add" : "delete";
      const chain = op === "add" && policy !== undefined ? `${set.leadsTo}_${policy}` : undefined;
      const group = `${op} ${set.set} ${chain}`;
      const change = changes.get(group) ?? { op, set, chain, keys: [] };
      changes.set(group, change);
      change.keys.push(key);
    }
    this.#pending.clear();
    const { delete: deleted = [], add = [] } = Object.groupBy(changes.values(), ({ op }) => op);
    try {
      this.#options.sets.change([...deleted, ...add]);
    } catch {
      // The next write replaces the tables, and reports what is in the way.
      this.#lose();
    }
  }

  /** Brings the kernel to these rules, and repairs the tables. If it rejects, the earlier rules stay. Calls must not overlap. */
  async write(wanted: PolicyRules): Promise<void> {
    this.flush();
    this.checkWriters();
    if (this.bridgeFailure !== undefined && this.#options.hasBridgeFamily()) this.#isIntact = false;
    const rules = { ...wanted, policies: this.#withVanished(wanted.policies) };
    const text = rulesText(POLICY_TABLES, rules, rules.policies);
    if (this.#isIntact && text === this.#text) return;
    this.#writing = this.#isIntact ? "rules" : "tables";
    try {
      if (this.#isIntact) {
        const tables = this.bridgeFailure === undefined ? POLICY_TABLES : [POLICY_TABLE];
        await this.#options.write(rulesText(tables, rules, this.#policies ?? rules.policies));
      } else await this.#replace(rules);
    } finally {
      this.#writing = undefined;
    }
    [this.#text, this.#policies] = [text, rules.policies];
    this.checkWriters(1);
    this.flush();
  }

  /** Reads the kernel's notifications. `own` is the number of this broker's runs of nft since the last call. */
  checkWriters(own = 0): void {
    // The notifications of our own write must be counted when it has ended.
    if (this.#writing !== undefined) return;
    const { sets } = this.#options;
    const writers = sets.writers(POLICY_TABLES);
    if (writers === "lost" ? !hasPolicyTable(sets) : writers > own) this.#lose();
    // Writing all elements would overflow the guards' notifications in turn.
    else if (writers === "lost" && own === 0) this.#text = undefined;
  }

  /** An element may still lead to a policy that has left the settings. Its chains then refuse everything. */
  #withVanished(policies: PolicyRules["policies"]): PolicyRules["policies"] {
    const all = new Map(policies);
    for (const { element } of this.#wanted.values())
      if (element.policy !== undefined && !all.has(element.policy))
        all.set(element.policy, NOTHING);
    return all;
  }

  async #replace(rules: PolicyRules): Promise<void> {
    const elements = Array.from(this.#wanted.values(), ({ element }) => element);
    this.#pending.clear();
    for (const element of elements)
      if (!fitsText(element)) this.#pending.set(idOf(element), element);
    const answers = domainElements(this.#options.sets, allDomains(rules.policies));
    const write = (tables: readonly TableName[]): Promise<void> =>
      this.#options.write(wholeText(tables, rules, [...elements.filter(fitsText), ...answers]));
    this.bridgeFailure = await write(POLICY_TABLES).then(
      () => undefined,
      (thrown: unknown) => write([POLICY_TABLE]).then(() => asError(thrown)),
    );
    this.#isIntact = true;
  }

  #lose(): void {
    if (!this.#isIntact) return;
    this.#isIntact = false;
    this.#options.drifted();
  }

  #count(element: PolicyElement, step: 1 | -1): void {
    const id = idOf(element);
    const entry = this.#wanted.get(id) ?? { element, count: 0 };
    entry.count += step;
    if (entry.count === 0) this.#wanted.delete(id);
    else this.#wanted.set(id, entry);
    const hasFlipped = entry.count === (step === 1 ? 1 : 0);
    if (hasFlipped && !this.#pending.delete(id)) this.#pending.set(id, element);
  }
}
