// The pools of all projects as rows of a tree: each pool is followed by its children.

import { keyOf, poolAt } from "#core/ipam/identity.ts";
import type { Item, Objects } from "#serve/objects.ts";
import type { Usage } from "#web/view.ts";

export function poolRows(objects: Pick<Objects, "list">): readonly Usage[] {
  const { items } = objects.list("pools");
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

function rowOf({ project, name, object: { spec, status } }: Item<"pools">, depth: number): Usage {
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
  };
}
