// A fleet that is there before its cluster: each node's block is set aside for it, so that no other gets it before it registers.

import {
  type Prefix,
  containsPrefix,
  formatPrefix,
  isSingle,
  overlaps,
} from "#core/address/prefix.ts";
import { overlapsAmong } from "#core/cluster/block-index.ts";
import { BrokerError } from "#core/errors.ts";
import type { CentralStore } from "./central-store.ts";
import { FORGOTTEN } from "./read-nodes.ts";
import { type ClusterConfig, type NodeRecord, readNode, readTombstone } from "./records.ts";
import { type KnownBlock, readBlocks } from "./registration.ts";
import { GUARDS, setAside } from "./set-aside.ts";
import { settle } from "./settle.ts";
import { MAX_OPERATIONS, MAX_PAGE } from "./store.ts";

/** A node as its own pool.json tells of it. */
export interface FleetNode {
  readonly node: string;
  readonly subnet: Prefix;
  /** Its blocks beside the subnet. */
  readonly further?: readonly Prefix[];
  /** Where that was read. */
  readonly source: string;
}

/** One for each block, which is in `subnet`. */
export interface ImportedNode extends Omit<FleetNode, "further"> {
  /** Of the machine that will register with this block. */
  readonly epoch: number;
  readonly isNew: boolean;
}

export interface ImportPlan {
  readonly nodes: readonly ImportedNode[];
  /** Why the fleet cannot be taken in as it is. */
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
}

export async function planImport(
  { store, keys }: CentralStore,
  config: ClusterConfig,
  fleet: readonly FleetNode[],
): Promise<ImportPlan> {
  const blocks = await readWholeBlocks({ store, keys });
  const records = new Map<string, Pick<NodeRecord, "epoch" | "status">>();
  for (let first = 0; first < fleet.length; first += MAX_PAGE) {
    const some = fleet.slice(first, first + MAX_PAGE);
    const found = await store.get(some.map(({ node }) => keys.nodes(node)));
    const ended = await store.get(some.map(({ node }) => keys.ended(node)));
    for (const [index, { node }] of some.entries()) {
      const [read, last] = [
        readNode(found[index]?.value ?? ""),
        readTombstone(ended[index]?.value ?? ""),
      ];
      if ("value" in read) records.set(node, read.value);
      else if ("value" in last) records.set(node, { epoch: last.value.epoch, status: FORGOTTEN });
    }
  }
  const standing = new Map(blocks.map((block) => [formatPrefix(block.prefix), block]));
  const owners = new Set(blocks.map(({ node, epoch }) => `${node}@${epoch}`));
  const epochOf = (node: string): number => {
    const { epoch = 0, status = FORGOTTEN } = records.get(node) ?? {};
    return status === FORGOTTEN ? epoch + 1 : epoch;
  };
  // A record whose blocks are lost does not count.
  const isRegistered = (node: string): boolean =>
    records.get(node)?.epoch === epochOf(node) && owners.has(`${node}@${epochOf(node)}`);
  const nodes = fleet.flatMap(({ node, subnet, further = [], source }) =>
    // A registered node records its further blocks itself, and the file may be out of date.
    [subnet, ...(isRegistered(node) ? [] : further)].map((block): ImportedNode => {
      const isNew = standing.get(formatPrefix(block))?.node !== node;
      return { node, subnet: block, source, epoch: epochOf(node), isNew };
    }),
  );
  return {
    nodes,
    problems: [
      ...namedTwice(fleet),
      ...nodes
        .filter(({ node, isNew }) => isNew && isRegistered(node))
        .map((one) => `${inWords(one)} is registered already, with another block`),
      ...overlapping(nodes, blocks),
      ...inReserved(nodes, config),
    ],
    warnings: nodes
      .filter(({ subnet }) => !config.parents.some((parent) => containsPrefix(parent, subnet)))
      .map((one) => `${inWords(one)} lies outside the cluster's ranges; the node keeps it`),
  };
}

/** A single address that has moved to another node is no overlap. */
const readWholeBlocks = async ({
  store,
  keys,
}: Pick<CentralStore, "store" | "keys">): Promise<readonly KnownBlock[]> =>
  (await readBlocks(store, keys)).filter(({ prefix }) => !isSingle(prefix));

const inWords = ({ node, subnet, source }: FleetNode): string =>
  `${formatPrefix(subnet)} of ${node} (${source})`;

function namedTwice(fleet: readonly FleetNode[]): readonly string[] {
  const sources = new Map<string, string>();
  return fleet.flatMap(({ node, source }) => {
    const other = sources.get(node);
    sources.set(node, source);
    return other === undefined ? [] : [`${other} and ${source} are both of a node ${node}`];
  });
}

function overlapping(
  nodes: readonly ImportedNode[],
  blocks: readonly KnownBlock[],
): readonly string[] {
  const held = [
    ...nodes
      .filter(({ isNew }) => isNew)
      .map((one) => ({ prefix: one.subnet, text: inWords(one), isNew: true })),
    ...blocks.map(({ prefix, node }) => ({
      prefix,
      text: `${formatPrefix(prefix)} of ${node} (in the store)`,
      isNew: false,
    })),
  ];
  return overlapsAmong(held)
    .filter((pair) => pair.some(({ isNew }) => isNew))
    .map(([one, other]) => `${one.text} overlaps ${other.text}`);
}

const inReserved = (nodes: readonly ImportedNode[], config: ClusterConfig): readonly string[] =>
  nodes.flatMap((one) =>
    config.reserved
      .filter((reserved) => overlaps(reserved, one.subnet))
      .map((reserved) => `${inWords(one)} overlaps ${formatPrefix(reserved)}, which is reserved`),
  );

/** Throws `stale-call` when another node took one of the blocks meanwhile, and like {@link setAside}; the others may be set aside all the same. */
export async function importNodes(
  { store, keys }: CentralStore,
  config: ClusterConfig,
  nodes: readonly ImportedNode[],
): Promise<void> {
  const added = nodes.filter(({ isNew }) => isNew);
  const size = MAX_OPERATIONS - GUARDS;
  for (let first = 0; first < added.length; first += size) {
    const some = added.slice(first, first + size);
    const { conditions, changes } = await setAside(
      { store, keys },
      config,
      some.map(({ subnet, ...one }) => ({ ...one, prefix: subnet })),
    );
    const outcome = await settle(store, conditions, changes);
    if (!outcome.made) throw taken("one of the blocks");
  }
  const own = new Set(added.map(({ subnet }) => keys.block(subnet)));
  const pairs = overlapsAmong(await readWholeBlocks({ store, keys })).filter((pair) =>
    pair.some(({ prefix }) => own.has(keys.block(prefix))),
  );
  for (const pair of pairs) {
    const [block] = pair.filter(({ prefix }) => own.has(keys.block(prefix)));
    if (block === undefined) continue;
    const key = keys.block(block.prefix);
    await settle(store, [{ key, is: block.revision }], [{ key }]);
  }
  const [overlap] = pairs;
  if (overlap !== undefined)
    throw taken(
      overlap.map(({ prefix, node }) => `${formatPrefix(prefix)} of ${node}`).join(" and "),
    );
}

const taken = (what: string): BrokerError =>
  new BrokerError("stale-call", `a node registered meanwhile: ${what}`, {
    hint: "run the same command again: it names what overlaps",
  });
