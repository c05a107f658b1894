// The steps of a node's way back that change the store. Each names the reclaimer's token and what it rests on: of two reclaimers, or one
// that stood still, only the leader changes anything, and each step is made once.

import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { GIVEN_UP } from "#core/cluster/membership.ts";
import { type Thresholds } from "#core/cluster/reclaim-rules.ts";
import { BrokerError, type ErrorCode } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { forgetNode, planForgetting } from "#cluster/forget-node.ts";
import { findOrphans, orphanChanges } from "#cluster/moves/keep-vms.ts";
import { readWithin } from "#cluster/read-addresses.ts";
import { type NodeRecord, type Predecessor, readAddress, valueIn } from "#cluster/records.ts";
import { readBlocks } from "#cluster/registration.ts";
import { settle } from "#cluster/settle.ts";
import type { Condition } from "#cluster/store.ts";
import type { CloudHands } from "./cloud-hands.ts";
import { detachInTransit } from "./detach-in-transit.ts";
import type { KnownNode, KnownSaga, ReplacedNode } from "./reclaim-view.ts";
import { type Saga, newStep } from "./saga-record.ts";

const CHANGED: ReadonlySet<ErrorCode> = new Set(["stale-call", "unknown-lease"]);

/** Makes the steps for one leader, or one heir. False: something was not as it had been seen; the next look tells. */
export class Transitions {
  readonly #central: CentralStore;
  /** That it leads, or is the heir, still. */
  readonly #own: readonly Condition[];

  constructor(central: CentralStore, own: readonly Condition[]) {
    this.#central = central;
    this.#own = own;
  }

  /** The epoch ends in the moment in which the saga begins, and only while nobody hears of the node. */
  async fence({ name, record, entry }: KnownNode): Promise<boolean> {
    const { keys } = this.#central;
    const saga = await this.#newSaga(name, record);
    return this.#make(
      [
        { key: keys.sessions(name), is: "absent" },
        { key: entry.key, is: entry.revision },
        { key: keys.reclaim(name), is: "absent" },
      ],
      [
        { key: entry.key, value: JSON.stringify({ ...record, status: GIVEN_UP }) },
        { key: keys.reclaim(name), value: JSON.stringify(saga) },
      ],
    );
  }

  /** Its epoch ended when another machine took its name. That machine's record stays as it is. */
  async fenceReplaced({ name, record, block }: ReplacedNode): Promise<boolean> {
    const { keys } = this.#central;
    const value = JSON.stringify(await this.#newSaga(name, record));
    return this.#make(
      [block, { key: keys.reclaim(name), is: "absent" }, { key: keys.heirs(name), is: "absent" }],
      [{ key: keys.reclaim(name), value }],
    );
  }

  async #newSaga(name: string, record: NodeRecord | Predecessor): Promise<Saga> {
    const { store, keys } = this.#central;
    const { epoch, fence, machine = {}, eniIDs } = record;
    const blocks = (await readBlocks(store, keys))
      .filter((block) => block.node === name && block.epoch === epoch)
      .map(({ prefix }) => formatPrefix(prefix));
    return { ...newStep("fencing"), epoch, fence, rest: 0, machine, eniIDs, blocks, heir: "" };
  }

  /** Where another machine has the name by now, this one's block stays set aside until a person frees it. */
  async callOff({ entry, saga }: KnownSaga, node: KnownNode | undefined): Promise<boolean> {
    const seen = { key: entry.key, is: entry.revision };
    const over = { key: entry.key };
    if (node?.record.epoch !== saga.epoch) return this.#make([seen], [over]);
    if (node.record.status !== GIVEN_UP) return false;
    const value = JSON.stringify({ ...node.record, status: "Ready" });
    return this.#make(
      [seen, { key: node.entry.key, is: node.entry.revision }],
      [over, { key: node.entry.key, value }],
    );
  }

  /** A heir that is at work keeps its place. */
  disinherit(node: string, { entry, saga }: KnownSaga): Promise<boolean> {
    const value = JSON.stringify({ ...saga, heir: "" });
    return this.#make(
      [
        { key: entry.key, is: entry.revision },
        { key: this.#central.keys.heirs(node), is: "absent" },
      ],
      [{ key: entry.key, value }],
    );
  }

  beginTaking(known: KnownSaga): Promise<boolean> {
    return this.#advance(known, newStep("taking"));
  }

  /** Until no guest can believe in a lease there, within bounds. The node's VMs need not wait for that. */
  async rest(known: KnownSaga, { reuse, reuseAtMost }: Thresholds, now: number): Promise<boolean> {
    const { entry, saga } = known;
    const node = entry.key.slice(this.#central.keys.reclaim().length);
    const orphans = await findOrphans(this.#central, { node, epoch: saga.epoch });
    for (const changes of orphanChanges(this.#central, orphans))
      if (!(await this.#make([{ key: entry.key, is: entry.revision }], changes))) return false;
    const blocks = saga.blocks.flatMap((text) => parsePrefix(text) ?? []);
    const ends = (await readWithin(this.#central, blocks)).map(
      (copy) => Date.parse(valueIn(copy, readAddress)?.expiry ?? "") || 0,
    );
    const latest = ends.reduce((most, end) => Math.max(most, end), 0);
    const rest = Math.max(reuse, Math.min(reuseAtMost, (latest - now) / SECOND));
    return this.#advance(known, { ...newStep("resting"), rest });
  }

  /** Cut off anywhere, it can be done again: the saga goes last. */
  async free(
    node: string,
    { entry, saga }: KnownSaga,
    hands: CloudHands,
    signal: AbortSignal,
  ): Promise<boolean> {
    const own = [...this.#own, { key: entry.key, is: entry.revision }];
    try {
      const leaving = await planForgetting(this.#central, node, saga.epoch);
      await detachInTransit(this.#central, hands, leaving.inTransit, signal);
      await forgetNode(this.#central, leaving, own);
      return true;
    } catch (thrown) {
      // Somebody changed it meanwhile, or has freed it by hand.
      if (thrown instanceof BrokerError && CHANGED.has(thrown.code)) return false;
      throw thrown;
    }
  }

  #advance({ entry, saga }: KnownSaga, next: Partial<Saga>): Promise<boolean> {
    const value = JSON.stringify({ ...saga, ...next });
    return this.#make([{ key: entry.key, is: entry.revision }], [{ key: entry.key, value }]);
  }

  async #make(...[conditions, changes]: Tail<Parameters<typeof settle>>): Promise<boolean> {
    const outcome = await settle(this.#central.store, [...this.#own, ...conditions], changes);
    return outcome.made;
  }
}

type Tail<List extends readonly unknown[]> = List extends readonly [unknown, ...infer Rest]
  ? Rest
  : never;
