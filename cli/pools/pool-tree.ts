// Pools below their parents, with how much of each is taken.

import * as z from "zod/mini";
import type { ServedObject } from "#api/object-answers.ts";
import { understood } from "#api/object-answers.ts";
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
  const pools = objects.map((object) => understood(pool, object));
  const keyOf = (project: string | undefined, name: string) => `${project ?? ""}/${name}`;
  // Pending pools may form a cycle, and a project's pool may have the name of its parent in the platform.
  const parentOf = ({ metadata, spec, status }: (typeof pools)[number]) =>
    status.allocatedCIDR === undefined || spec.parentPoolRef?.name === metadata.name
      ? undefined
      : spec.parentPoolRef && keyOf(spec.project, spec.parentPoolRef.name);
  const children = Map.groupBy(pools, parentOf);
  const known = new Set(pools.map(({ spec, metadata }) => keyOf(spec.project, metadata.name)));
  const nodeOf = ({ metadata: { name }, spec, status }: (typeof pools)[number]): PoolNode => ({
    name,
    project: spec.project,
    blocks:
      status.allocatedCIDR === undefined
        ? [...(spec.cidrs ?? []), ...(spec.addresses ?? [])]
        : [status.allocatedCIDR],
    ...(status.exactCapacity ?? status.capacity),
    utilizationPercent: status.utilizationPercent,
    largestFreePrefix: status.largestFreePrefix,
    children: (children.get(keyOf(spec.project, name)) ?? []).map(nodeOf),
  });
  return pools.filter((one) => !known.has(parentOf(one) ?? "")).map(nodeOf);
}

/** The roots of several projects bear their project's name. */
export function treeInWords(roots: readonly PoolNode[]): string {
  const hasProjects = new Set(roots.map(({ project }) => project)).size > 1;
  const rows = roots.flatMap((root) =>
    rowsOf(root, hasProjects && root.project !== undefined ? `${root.project}/` : "", ""),
  );
  return formatTable(["POOL", "BLOCK", "USE", "", "TAKEN", "LARGEST FREE"], rows);
}

/** `before` stands in front of this pool's name, `below` in front of those of its children. */
function rowsOf(node: PoolNode, before: string, below: string): readonly string[][] {
  const { name, blocks, allocated, total, utilizationPercent, largestFreePrefix, children } = node;
  const [first = "-", ...more] = blocks;
  const row = [
    `${before}${name}`,
    more.length === 0 ? first : `${first} and ${more.length} more`,
    useBar(utilizationPercent / 100),
    `${Math.round(utilizationPercent)} %`,
    `${allocated} of ${total}`,
    largestFreePrefix === undefined ? "-" : `/${largestFreePrefix}`,
  ];
  return [
    row,
    ...children.flatMap((child, index) =>
      index === children.length - 1
        ? rowsOf(child, `${below}└─ `, `${below}   `)
        : rowsOf(child, `${below}├─ `, `${below}│  `),
    ),
  ];
}
