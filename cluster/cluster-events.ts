// What happened in the cluster, told from the changes of its keys. Knows the nodes and their blocks; of addresses, nothing is kept.

import { type Ip, parseIp } from "#core/address/address.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { BlockIndex, conflictOf } from "#core/cluster/block-index.ts";
import type { Block } from "#core/cluster/membership.ts";
import { type Keys, parseBlock } from "./keys.ts";
import { readMove } from "#cluster/moves/move-record.ts";
import { FORGOTTEN } from "./read-nodes.ts";
import { readBrake, readSaga } from "#cluster/reclaim/saga-record.ts";
import { shownRecord } from "./read-addresses.ts";
import { type AddressRecord, type Read, readAddress, readBlock, readNode } from "./records.ts";
import type { Entry, Observed } from "./store.ts";

export type ClusterEvent =
  | { readonly event: "node.registered"; readonly node: string; readonly epoch: number }
  | { readonly event: "node.forgotten"; readonly node: string }
  /** Its session began: it is alive. */
  | { readonly event: "node.heard"; readonly node: string }
  /** It was given up: its epoch is over (`fencing`), its part in the cloud goes (`taking`), its addresses rest (`resting`). */
  | {
      readonly event: "node.given-up";
      readonly node: string;
      readonly step: string;
      /** Who takes its place. */
      readonly heir?: string;
    }
  /** It was heard of before anything was taken, or all of it is free. */
  | { readonly event: "node.settled"; readonly node: string }
  /** Why dead nodes' addresses do not come back now; empty: they do. */
  | { readonly event: "reclaim.suspended"; readonly reason: string }
  /** Its session ended: it, or its way to the store, is broken or was stopped. */
  | { readonly event: "node.silent"; readonly node: string }
  | {
      readonly event: "subnet.taken";
      readonly subnet: string;
      readonly node: string;
      readonly epoch: number;
    }
  | { readonly event: "subnet.freed"; readonly subnet: string; readonly node?: string }
  /** Given away, renewed, cooling: as it is from now on. `conflict`: why it is not where it belongs. */
  | ({
      readonly event: "address.changed";
      readonly ip: Ip;
      readonly conflict?: string;
    } & AddressRecord)
  | { readonly event: "address.freed"; readonly ip: Ip; readonly node?: string }
  /** On its way to another node, at this step. */
  | {
      readonly event: "address.moving";
      readonly ip: Ip;
      readonly from: string;
      readonly to: string;
      readonly step: string;
    }
  /** It is where it was to go, or was not let go. */
  | { readonly event: "address.settled"; readonly ip: Ip }
  /** Changes were forgotten before they could be read. Those of nodes and subnets are told all the same. */
  | { readonly event: "addresses.missed" }
  /** Somebody wrote what nobody can read. */
  | { readonly event: "entry.nonsense"; readonly key: string; readonly fault: string };

export class ClusterEvents {
  readonly #keys: Keys;
  /** Of nodes, sessions and blocks, by key. */
  readonly #known = new Map<string, Entry>();
  #blocks: BlockIndex | undefined;

  constructor(keys: Keys) {
    this.#keys = keys;
  }

  /** All that there is of nodes, sessions and blocks: what differs from what was known has happened. */
  reread(entries: readonly Entry[]): readonly ClusterEvent[] {
    const there = new Set(entries.map(({ key }) => key));
    const gone = [...this.#known.values()].filter(({ key }) => !there.has(key));
    return [...gone.map(({ key, revision }) => ({ key, revision })), ...entries].flatMap(
      (change) => this.observe(change) ?? [],
    );
  }

  /** Undefined where nothing happened that is worth a word, or it was known. */
  observe(change: Observed): ClusterEvent | undefined {
    const { key } = change;
    const under = (prefix: string) =>
      key.startsWith(prefix) ? key.slice(prefix.length) : undefined;
    const address = under(this.#keys.pool());
    if (address !== undefined) return this.#address(address, change);
    const moving = under(this.#keys.moves());
    if (moving !== undefined) return this.#move(parseIp(moving), change);
    const node = under(this.#keys.nodes());
    const session = under(this.#keys.sessions());
    const block = under(this.#keys.blocks());
    const givenUp = under(this.#keys.reclaim());
    if (givenUp !== undefined) return this.#saga(givenUp, change);
    if (key === this.#keys.brake) return this.#brake(change);
    if ((node ?? session ?? block) === undefined) return undefined;
    const before = this.#known.get(key);
    const now = "value" in change ? change : undefined;
    if (before !== undefined && change.revision < before.revision) return undefined;
    if (now === undefined) this.#known.delete(key);
    else this.#known.set(key, now);
    if (before?.value === now?.value) return undefined;
    if (node !== undefined) return this.#node(node, before, now);
    if (session !== undefined) return this.#session(session, before, now);
    return this.#block(block ?? "", before, now);
  }

  #node(node: string, before?: Entry, now?: Entry): ClusterEvent | undefined {
    const [old, next] = [before, now].map((entry) => entry && readNode(entry.value));
    if (now !== undefined && next !== undefined && "fault" in next)
      return this.#nonsense(now.key, next);
    const epochOf = (read: typeof next) =>
      read !== undefined && "value" in read && read.value.status !== FORGOTTEN
        ? read.value.epoch
        : undefined;
    const epoch = epochOf(next);
    if (epoch === epochOf(old)) return undefined;
    return epoch === undefined
      ? { event: "node.forgotten", node }
      : { event: "node.registered", node, epoch };
  }

  #saga(node: string, change: Observed): ClusterEvent {
    if (!("value" in change)) return { event: "node.settled", node };
    const read = readSaga(change.value);
    if ("fault" in read) return this.#nonsense(change.key, read);
    const { step, heir } = read.value;
    return { event: "node.given-up", node, step, ...(heir && { heir }) };
  }

  #move(ip: Ip | undefined, change: Observed): ClusterEvent | undefined {
    if (ip === undefined) return undefined;
    if (!("value" in change)) return { event: "address.settled", ip };
    const read = readMove(change.value);
    if ("fault" in read) return this.#nonsense(change.key, read);
    const { from, to, step } = read.value;
    return { event: "address.moving", ip, from: from.node, to: to.node, step };
  }

  #brake(change: Observed): ClusterEvent {
    const read = readBrake("value" in change ? change.value : "{}");
    if ("fault" in read) return this.#nonsense(change.key, read);
    return { event: "reclaim.suspended", reason: read.value.suspended };
  }

  #session(node: string, before?: Entry, now?: Entry): ClusterEvent | undefined {
    if (before !== undefined && now !== undefined) return undefined;
    return { event: now === undefined ? "node.silent" : "node.heard", node };
  }

  #block(name: string, before?: Entry, now?: Entry): ClusterEvent | undefined {
    this.#blocks = undefined;
    const prefix = parseBlock(name);
    const read = readBlock((now ?? before)?.value ?? "");
    if (now !== undefined && (prefix === undefined || "fault" in read))
      return this.#nonsense(now.key, prefix === undefined ? NO_NAME : read);
    if (prefix === undefined) return undefined;
    const subnet = formatPrefix(prefix);
    const holder = "value" in read ? read.value : undefined;
    return now === undefined || holder === undefined
      ? { event: "subnet.freed", subnet, ...(holder && { node: holder.node }) }
      : { event: "subnet.taken", subnet, node: holder.node, epoch: holder.epoch };
  }

  #address(name: string, change: Observed): ClusterEvent | undefined {
    const ip = parseIp(name);
    if (ip === undefined)
      return "value" in change ? this.#nonsense(change.key, NO_NAME) : undefined;
    const around = (this.#blocks ??= new BlockIndex(this.#allBlocks())).around(ip);
    if (!("value" in change))
      return { event: "address.freed", ip, ...(around[0] && { node: around[0].node }) };
    const read = readAddress(change.value);
    if ("fault" in read) return this.#nonsense(change.key, read);
    const conflict = conflictOf(read.value, around);
    return {
      ...shownRecord(ip, read.value),
      event: "address.changed",
      ip,
      ...(conflict && { conflict }),
    };
  }

  #allBlocks(): readonly Block[] {
    const under = this.#keys.blocks();
    return [...this.#known.values()].flatMap(({ key, value }) => {
      const prefix = key.startsWith(under) ? parseBlock(key.slice(under.length)) : undefined;
      const read = readBlock(value);
      return prefix === undefined || "fault" in read ? [] : [{ ...read.value, prefix }];
    });
  }

  #nonsense(key: string, read: Read<unknown>): ClusterEvent {
    const fault = "fault" in read ? read.fault : "";
    return { event: "entry.nonsense", key: this.#keys.shown(key), fault };
  }
}

const NO_NAME = { fault: "nothing has such a name" };
