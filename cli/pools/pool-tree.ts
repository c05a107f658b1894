// Pools below their parents, with how much of each is taken.

import * as z from "zod/mini";
import { listFirst } from "#core/first-few.ts";
import type { ServedObject } from "#api/object-answers.ts";
import { understood } from "#api/object-answers.ts";
import { parentFinder } from "#core/ipam/plan-tree.ts";
import { formatTable } from "#cli/text-table.ts";
import { useBar } from "#cli/use-bar.ts";

const count = z.union([z.number(), z.string()]);
const capacity = z.object({ total: count, allocated: count });
const pool = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({
    project: z.optional(z.string()),
    parentPoolRef: z.optional(z.object({ name: z.string() })),
    cidrs: z.optional(z.array(z.string())),
    addresses: z.optional(z.array(z.string())),
  }),
  status: z.object({
    allocatedCIDR: z.optional(z.string()),
    capacity,
    exactCapacity: z.optional(capacity),
    largestFreePrefix: z.optional(z.int()),
    utilizationPercent: z.number(),
  }),
});

export interface PoolNode {
  readonly name: string;
  readonly project?: string | undefined;
  /** What it gives from. */
  readonly blocks: readonly string[];
  readonly allocated: number | string;
  readonly total: number | string;
  readonly utilizationPercent: number;
  readonly largestFreePrefix?: number | undefined;
  readonly children: readonly PoolNode[];
}

/** A pool whose parent is not among them stands by itself. */
export function treeOf(objects: readonly ServedObject[]): readonly PoolNode[] {
  const pools = objects.map((object) => {
    const { metadata, spec, status } = understood(pool, object);
    const ranges = [...(spec.cidrs ?? []), ...(spec.addresses ?? [])];
    const place = { project: spec.project ?? "", name: metadata.name, block: status.allocatedCIDR };
    return { ...place, parentName: spec.parentPoolRef?.name, ranges, status };
  });
  const children = Map.groupBy(pools, parentFinder(pools));
  const below = (parent: (typeof pools)[number] | undefined): readonly PoolNode[] =>
    (children.get(parent) ?? []).map((one) => {
      const { name, project, block, ranges, status } = one;
      return {
        name,
        project: project || undefined,
        blocks: block === undefined ? ranges : [block],
        ...(status.exactCapacity ?? status.capacity),
        utilizationPercent: status.utilizationPercent,
        largestFreePrefix: status.largestFreePrefix,
        children: below(one),
      };
    });
  return below(undefined);
}

/** Among several projects, a pool bears its project's name unless its parent is of the same project. */
export function treeInWords(roots: readonly PoolNode[]): string {
  const hasProjects = new Set(roots.map(({ project }) => project)).size > 1;
  const rows = roots.flatMap((root) =>
    rowsOf(root, hasProjects && root.project !== undefined ? `${root.project}/` : "", ""),
  );
  return formatTable(["POOL", "BLOCK", "USE", "", "TAKEN", "LARGEST FREE"], rows);
}

/** `before` stands in front of this pool's name, `below` in front of those of its children. */
function rowsOf(node: PoolNode, before: string, below: string): readonly string[][] {
  const prefixOf = ({ project }: PoolNode): string =>
    project === undefined || project === node.project ? "" : `${project}/`;
  const { name, blocks, allocated, total, utilizationPercent, largestFreePrefix, children } = node;
  const row = [
    `${before}${name}`,
    listFirst(blocks, 1) || "-",
    useBar(utilizationPercent / 100),
    `${Math.round(utilizationPercent)} %`,
    `${allocated} of ${total}`,
    largestFreePrefix === undefined ? "-" : `/${largestFreePrefix}`,
  ];
  return [
    row,
    ...children.flatMap((child, index) =>
      index === children.length - 1
        ? rowsOf(child, `${below}└─ ${prefixOf(child)}`, `${below}   `)
        : rowsOf(child, `${below}├─ ${prefixOf(child)}`, `${below}│  `),
    ),
  ];
}
