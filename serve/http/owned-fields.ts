// Which fields somebody has written, as Kubernetes' managedFields say it (FieldsV1). Lists are one field each, except finalizers.

import * as z from "zod/mini";
import { isRecord } from "./field-path.ts";

/** Paths of fields, each as the JSON text of its steps. */
export type Fields = ReadonlySet<string>;

export interface Owner {
  readonly manager: string;
  /** `Apply`: what he leaves out of his next text goes away. */
  readonly operation: "Apply" | "Update";
  readonly apiVersion: string;
  readonly time: string;
  readonly fields: Fields;
}

const MAX_OWNERS = 64;
const MAX_FIELDS = 4_096;
const MAX_DEPTH = 32;

const entrySchema = z.object({
  manager: z.string().check(z.maxLength(128)),
  operation: z.enum(["Apply", "Update"]),
  apiVersion: z.string().check(z.maxLength(128)),
  time: z.iso.datetime(),
  fieldsType: z.literal("FieldsV1"),
  fieldsV1: z.record(z.string(), z.unknown()),
});

/** Undefined: this is no list of owners, and is not to replace the one that there is. */
export function readOwners(managedFields: unknown): readonly Owner[] | undefined {
  const parsed = z.safeParse(z.array(entrySchema).check(z.maxLength(MAX_OWNERS)), managedFields);
  if (!parsed.success) return undefined;
  return parsed.data.map(({ manager, operation, apiVersion, time, fieldsV1 }) => ({
    manager,
    operation,
    apiVersion,
    time,
    fields: new Set(pathsIn(fieldsV1, []).slice(0, MAX_FIELDS)),
  }));
}

export const writeOwners = (owners: readonly Owner[]): readonly unknown[] =>
  owners
    .filter(({ fields }) => fields.size > 0)
    .slice(0, MAX_OWNERS)
    .map(({ fields, ...owner }) => ({
      ...owner,
      fieldsType: "FieldsV1",
      fieldsV1: treeOf(fields),
    }));

/** Everything that people write of an object, by its path. */
export function writtenFields({
  metadata,
  spec,
}: {
  readonly metadata: {
    readonly labels?: unknown;
    readonly annotations?: unknown;
    readonly ownerReferences?: unknown;
    readonly finalizers?: readonly string[] | undefined;
  };
  readonly spec: unknown;
}): ReadonlyMap<string, unknown> {
  const { labels, annotations, ownerReferences } = metadata;
  const finalizers = Object.fromEntries((metadata.finalizers ?? []).map((name) => [name, true]));
  return new Map(
    leavesOf({ metadata: { labels, annotations, ownerReferences, finalizers }, spec }, []),
  );
}

/** Finalizers are a set: each controller owns its own entry, whose name is the third step of the path. */
export const isInFinalizers = (steps: readonly string[]): boolean =>
  steps[0] === "metadata" && steps[1] === "finalizers";

function leavesOf(value: unknown, path: readonly string[]): [string, unknown][] {
  if (value === undefined) return [];
  // An empty object is a field of its own, but for those that every object has.
  if (!isRecord(value) || (Object.keys(value).length === 0 && path.length > 2))
    return [[JSON.stringify(path), value]];
  return Object.entries(value).flatMap(([name, field]) => leavesOf(field, [...path, name]));
}

/** Entries of lists are named in other ways than by `f:`; for us they are the list. */
function pathsIn(tree: Readonly<Record<string, unknown>>, path: readonly string[]): string[] {
  if (isInFinalizers(path))
    return Object.keys(tree)
      .filter((name) => name.startsWith('v:"'))
      .map((name) => JSON.stringify([...path, name.slice(3, -1)]));
  const below = Object.entries(tree).filter(([name]) => name.startsWith("f:"));
  if (below.length === 0 || path.length >= MAX_DEPTH)
    return path.length === 0 ? [] : [JSON.stringify(path)];
  return below.flatMap(([name, branch]) =>
    pathsIn(isRecord(branch) ? branch : {}, [...path, name.slice(2)]),
  );
}

/** Nothing that objects inherit has a name that begins so. */
type Tree = { [name: `${"f" | "v"}:${string}`]: Tree };

function treeOf(fields: Fields): object {
  const root: Tree = {};
  for (const field of fields) {
    let branch = root;
    const steps = JSON.parse(field) as readonly string[];
    for (const [depth, step] of steps.entries())
      branch = branch[
        depth === 2 && isInFinalizers(steps) ? (`v:"${step}"` as const) : (`f:${step}` as const)
      ] ??= {};
  }
  return root;
}
