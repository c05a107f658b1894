// The cluster's nodes and ranges as objects and pools that nobody writes here: they follow what stands in the store of them.

import { parseBlock as parseBlockKey } from "#cluster/keys.ts";
import { FORGOTTEN } from "#cluster/read-nodes.ts";
import {
  type ClusterConfig,
  type NodeRecord,
  type Read,
  readBlock,
  readClusterConfig,
  readNode,
} from "#cluster/records.ts";
import { parseIp } from "#core/address/address.ts";
import { type Prefix, containsIp, outermost } from "#core/address/prefix.ts";
import { type Change, type Identity, poolAt } from "#core/ipam/identity.ts";
import {
  CLUSTER_POOL,
  type ClusterNode,
  clusterPool,
  nodeObject,
  nodePool,
} from "#core/ipam/cluster-pools.ts";

interface Known {
  record?: NodeRecord | undefined;
  isAlive: boolean;
  /** By their keys. */
  readonly blocks: Map<string, { readonly prefix: Prefix; readonly epoch: number }>;
}

/** Behind the store's root. */
export const CLUSTER_KEYS = ["config", "nodes/", "sessions/", "cidrs/"] as const;

export class ClusterObjects {
  #config: ClusterConfig | undefined;
  readonly #nodes = new Map<string, Known>();
  /** Who has a block, by its key. */
  readonly #owners = new Map<string, string>();
  /** What must be made anew. */
  readonly #touched = new Set<string>();
  #isPoolTouched = false;
  /** The ranges, and the nodes' blocks outside them, as of the last call of {@link changed}. */
  blocks: readonly Prefix[] = [];

  /** False for a key that is not of the cluster; text undefined: it is gone. What makes no sense is as if it were not there. */
  note(key: string, text: string | undefined): boolean {
    const [shelf, name = ""] = key.split("/", 2);
    switch (shelf) {
      case "config":
        this.#config = sense(text, readClusterConfig);
        this.#isPoolTouched = true;
        return true;
      case "nodes":
        this.#node(name).record = sense(text, readNode);
        return true;
      case "sessions":
        this.#node(name).isAlive = text !== undefined;
        return true;
      case "cidrs":
        this.#noteBlock(name, text);
        return true;
      default:
        return false;
    }
  }

  /** The objects that may have changed since the last call, as they are now. */
  *changed(): Generator<Change, void> {
    for (const name of [...this.#touched].toSorted()) yield* this.#ofNode(name);
    this.#touched.clear();
    if (!this.#isPoolTouched) return;
    this.#isPoolTouched = false;
    const blocks = this.#nodes.values().flatMap((node) => node.blocks.values());
    const prefixes = [...blocks].map(({ prefix }) => prefix);
    this.blocks = outermost([...(this.#config?.parents ?? []), ...prefixes]);
    yield this.#config === undefined
      ? poolAt("", CLUSTER_POOL)
      : { ...poolAt("", CLUSTER_POOL), object: clusterPool(this.#config, prefixes) };
  }

  *#ofNode(name: string): Generator<Change, void> {
    const known = this.#node(name);
    const identity: Identity<"nodes"> = { kind: "nodes", project: "", namespace: "", name };
    const pool = poolAt("", `node-${name}`);
    const { record } = known;
    const gateway = parseIp(record?.gateway ?? "");
    const isHome = (prefix: Prefix): number =>
      Number(gateway !== undefined && containsIp(prefix, gateway));
    // The order must follow from the store's content alone: after a restart the blocks arrive in another order.
    const newest = [...known.blocks.values()].toSorted(
      (one, other) =>
        other.epoch - one.epoch ||
        isHome(other.prefix) - isHome(one.prefix) ||
        Number(one.prefix.base - other.prefix.base) ||
        one.prefix.length - other.prefix.length,
    );
    if ((record === undefined || record.status === FORGOTTEN) && newest.length === 0) {
      if (record === undefined && !known.isAlive) this.#nodes.delete(name);
      yield identity;
      yield pool;
      return;
    }
    const node: ClusterNode = {
      name,
      uid: record?.instance ?? name,
      blocks: newest.map(({ prefix }) => prefix),
      phase: phaseOf(known),
      epoch: record?.epoch ?? 1,
      size: record?.size ?? 0,
      used: record?.used ?? 0,
      version: record?.version ?? "",
      lastSeen: record?.lastSeen ?? "",
    };
    yield { ...identity, object: nodeObject(node) };
    const object = nodePool(node);
    yield object === undefined ? pool : { ...pool, object };
  }

  #noteBlock(key: string, text: string | undefined): void {
    this.#isPoolTouched = true;
    const before = this.#owners.get(key);
    if (before !== undefined) this.#node(before).blocks.delete(key);
    this.#owners.delete(key);
    const prefix = parseBlockKey(key);
    if (prefix === undefined || text === undefined) return;
    const { node, epoch } = sense(text, readBlock) ?? { node: "somebody", epoch: 0 };
    this.#owners.set(key, node);
    this.#node(node).blocks.set(key, { prefix, epoch });
  }

  #node(name: string): Known {
    this.#touched.add(name);
    let node = this.#nodes.get(name);
    if (node === undefined) this.#nodes.set(name, (node = { isAlive: false, blocks: new Map() }));
    return node;
  }
}

function phaseOf({ record, isAlive }: Known): string {
  if (record === undefined || record.status === FORGOTTEN) return "Expected";
  return record.status === "Ready" && !isAlive ? "Suspect" : record.status;
}

function sense<Value>(
  text: string | undefined,
  read: (text: string) => Read<Value>,
): Value | undefined {
  const found = text === undefined ? undefined : read(text);
  return found !== undefined && "value" in found ? found.value : undefined;
}
