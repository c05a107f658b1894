// The cluster's ranges as a pool, and each node's block as a child of it: read here, and written by the nodes alone.

import { type Prefix, formatPrefix, prefixSize } from "#core/address/prefix.ts";
import { joined, spanOf, without } from "#core/address/span.ts";
import type { Identity } from "./identity.ts";
import { nameOfFamily } from "./layout.ts";
import type { Condition, Metadata, NodeStatus, ObjectOf } from "./objects.ts";
import { PoolSpace } from "./pool-space.ts";
import { poolStatus } from "./pool-status.ts";

export const CLUSTER_POOL = "cluster";
/** Nobody wrote down when a node or a range came. */
const UNKNOWN_TIME = "1970-01-01T00:00:00Z";

/** Pools whose names are kept for the cluster. */
export const isOfCluster = ({ kind, project, name }: Identity): boolean =>
  kind === "pools" && project === "" && (name === CLUSTER_POOL || name.startsWith("node-"));

export interface ClusterNode extends NodeStatus {
  readonly name: string;
  readonly uid: string;
  /** The newest first. */
  readonly blocks: readonly Prefix[];
}

export const nodeObject = ({ name, uid, blocks, ...status }: ClusterNode): ObjectOf["nodes"] => ({
  metadata: metadataOf(name, uid, status.epoch),
  spec: { subnets: blocks.map(formatPrefix) },
  status,
});

/** Undefined: it has no block. */
export function nodePool(node: ClusterNode): ObjectOf["pools"] | undefined {
  const [block] = node.blocks;
  if (block === undefined) return undefined;
  const total = node.size === 0 ? Number(prefixSize(block)) : node.size;
  const available = Math.max(0, total - node.used);
  return {
    metadata: metadataOf(`node-${node.name}`, `${node.uid}-pool`, node.epoch),
    spec: {
      visibility: "platform",
      parentPoolRef: { name: CLUSTER_POOL },
      prefixLength: block.length,
    },
    status: {
      phase: available === 0 ? "Exhausted" : "Ready",
      ipFamily: nameOfFamily(block.family),
      allocatedCIDR: formatPrefix(block),
      capacity: { total, allocated: node.used, available },
      utilizationPercent: Math.round((node.used / total) * 1_000_000) / 10_000,
      fragmentation: 0,
      conditions: conditionsOf(`${formatPrefix(block)} belongs to node ${node.name}`),
    },
  };
}

export function clusterPool(
  cluster: {
    readonly id: string;
    readonly parents: readonly Prefix[];
    readonly reserved: readonly Prefix[];
  },
  taken: readonly Prefix[],
): ObjectOf["pools"] {
  const { parents, reserved } = cluster;
  const ranges = joined(parents.map(spanOf));
  const open = without(ranges, joined(reserved.map(spanOf)));
  const family = parents[0]?.family ?? 4;
  const layout = { family, blocks: parents, ranges, open, isOfAddresses: false };
  const held = taken.reduce((sum, block) => sum + prefixSize(block), 0n);
  const conditions = conditionsOf("nodes get their blocks from these ranges");
  return {
    metadata: metadataOf(CLUSTER_POOL, cluster.id, 1),
    spec: {
      visibility: "platform",
      cidrs: parents.map(formatPrefix),
      ...(reserved.length === 0 ? {} : { reservations: { cidrs: reserved.map(formatPrefix) } }),
    },
    status: poolStatus(new PoolSpace(layout, taken), held, undefined, conditions),
  };
}

const metadataOf = (name: string, uid: string, generation: number): Metadata => ({
  name,
  uid,
  generation,
  creationTimestamp: UNKNOWN_TIME,
});

const conditionsOf = (message: string): readonly Condition[] => [
  {
    type: "Allocated",
    status: "True",
    reason: "AllocationSucceeded",
    message,
    lastTransitionTime: UNKNOWN_TIME,
    observedGeneration: 1,
  },
];
