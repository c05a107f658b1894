// The pools of all projects as rows of a tree: each pool is followed by its children.

import { CLUSTER_POOL, isOfCluster } from "#core/ipam/cluster-pools.ts";
import { keyOf, poolAt } from "#core/ipam/identity.ts";
import type { Item, Objects } from "#serve/objects.ts";
import type { Usage } from "#web/view.ts";
import { NEARLY_FULL_PERCENT } from "./cluster-problems.ts";

export function poolRows(objects: Pick<Objects, "list">): readonly Usage[] {
  // The cluster has a pool for each node, and would push the others out of the table.
  const items = objects
    .list("pools")
    .items.toSorted((one, other) => Number(isOfCluster(one)) - Number(isOfCluster(other)));
  const keys = new Set(items.map(keyOf));
  const children = Map.groupBy(items, ({ from, project, object }) => {
    const parent = from ?? keyOf(poolAt(project, object.spec.parentPoolRef?.name ?? ""));
    return keys.has(parent) && object.status.allocatedCIDR !== undefined ? parent : "";
  });
  const below = (parent: string, depth: number): readonly Usage[] =>
    (children.get(parent) ?? []).flatMap((pool) => [
      rowOf(pool, depth),
      ...below(keyOf(pool), depth + 1),
    ]);
  return below("", 0);
}

function rowOf(pool: Item<"pools">, depth: number): Usage {
  const {
    project,
    name,
    object: { spec, status },
  } = pool;
  // A full node is reported once, as a node.
  const isOfNode = isOfCluster(pool) && name !== CLUSTER_POOL;
  const { allocated, total } = status.exactCapacity ?? status.capacity;
  return {
    name: project === "" ? name : `${project}/${name}`,
    status: status.phase,
    blocks:
      status.allocatedCIDR === undefined
        ? [...(spec.cidrs ?? []), ...(spec.addresses ?? [])]
        : [status.allocatedCIDR],
    percent: status.utilizationPercent,
    used: `${allocated} of ${total}`,
    depth,
    severity: status.utilizationPercent >= NEARLY_FULL_PERCENT && !isOfNode ? "warning" : undefined,
  };
}
