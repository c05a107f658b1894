// Who owns which field, and what becomes of them when somebody writes: Kubernetes' server-side apply, with lists as single fields.

import { isDeepStrictEqual } from "node:util";
import { isRecord } from "./field-path.ts";
import { type Fields, type Owner, isInFinalizers, writtenFields } from "./owned-fields.ts";
import { StatusError } from "./status.ts";

/** The one who writes, and when. */
export type Writer = Omit<Owner, "fields" | "operation">;
type Document = Parameters<typeof writtenFields>[0];

/** After a write of any other sort: whoever changes a field owns it, alone. */
export function ownersAfterUpdate(
  owners: readonly Owner[],
  writer: Writer,
  before: Document | undefined,
  after: Document,
): readonly Owner[] {
  const old = before === undefined ? new Map<string, unknown>() : writtenFields(before);
  const now = writtenFields(after);
  const changed = new Set(
    [...now]
      .filter(([path, value]) => !isDeepStrictEqual(old.get(path), value))
      .map(([path]) => path),
  );
  const gone = new Set([...old.keys()].filter((path) => !now.has(path)));
  if (changed.size === 0 && gone.size === 0) return owners;
  const lost = changed.union(gone);
  const own = owners.find((owner) => isOf(owner, writer, "Update"));
  return [
    ...owners
      .filter((owner) => owner !== own)
      .map((owner) => ({ ...owner, fields: owner.fields.difference(lost) })),
    ownerOf(writer, "Update", (own?.fields ?? nothing).difference(gone).union(changed), own),
  ];
}

/** What the object becomes when `wanted` is applied to it, and who owns it then. */
export function applied<Live extends Document>(
  live: Live,
  wanted: Document,
  owners: readonly Owner[],
  { writer, force }: { readonly writer: Writer; readonly force: boolean },
): { readonly document: Live; readonly owners: readonly Owner[] } {
  const now = writtenFields(live);
  const asked = writtenFields(wanted);
  const own = owners.find((owner) => isOf(owner, writer, "Apply"));
  const others = owners.filter((owner) => owner !== own);
  const differing = new Set(
    [...asked]
      .filter(([path, value]) => !isDeepStrictEqual(now.get(path), value))
      .map(([path]) => path),
  );
  if (!force) refuseConflicts(others, differing);
  const fields: Fields = new Set(asked.keys());
  const held = others.reduce((all, owner) => all.union(owner.fields), nothing);
  const document = structuredClone(live);
  for (const path of (own?.fields ?? nothing).difference(fields).difference(held))
    removeField(document, stepsOf(path));
  for (const path of differing) setField(document, stepsOf(path), asked.get(path));
  return {
    document,
    owners: [
      ...others.map((owner) => ({ ...owner, fields: owner.fields.difference(differing) })),
      ownerOf(writer, "Apply", fields, own),
    ],
  };
}

const nothing: Fields = new Set();

/** The time is that of the last write that made a difference. */
const ownerOf = (
  writer: Writer,
  operation: Owner["operation"],
  fields: Fields,
  before: Owner | undefined,
): Owner => ({
  ...writer,
  operation,
  fields,
  ...(before?.fields.symmetricDifference(fields).size === 0 ? { time: before.time } : {}),
});

const isOf = (owner: Owner, { manager, apiVersion }: Writer, operation: Owner["operation"]) =>
  owner.manager === manager && owner.operation === operation && owner.apiVersion === apiVersion;

function refuseConflicts(others: readonly Owner[], differing: Fields): void {
  const causes = others.flatMap(({ manager, apiVersion, fields }) =>
    [...fields.intersection(differing)].map((path) => ({
      reason: "FieldManagerConflict",
      message: `conflict with ${JSON.stringify(manager)} using ${apiVersion}`,
      field: `.${stepsOf(path).join(".")}`,
    })),
  );
  if (causes.length === 0) return;
  const list = causes.map(({ message, field }) => `${message}: ${field}`).join(", ");
  throw new StatusError(
    409,
    "Conflict",
    `Apply failed with ${causes.length} conflict${causes.length === 1 ? "" : "s"}: ${list}`,
    { causes },
  );
}

const stepsOf = (path: string): readonly string[] => JSON.parse(path) as readonly string[];

function setFinalizer({ metadata }: Document, name: string | undefined, isPresent: boolean): void {
  const others = (metadata.finalizers ?? []).filter((one) => one !== name);
  Object.assign(metadata, { finalizers: isPresent ? [...others, name] : others });
}

function setField(document: Document, steps: readonly string[], value: unknown): void {
  if (isInFinalizers(steps)) return setFinalizer(document, steps[2], true);
  let parent = document as Record<string, unknown>;
  for (const step of steps.slice(0, -1)) {
    const next = Object.hasOwn(parent, step) ? parent[step] : undefined;
    const record = isRecord(next) ? next : {};
    parent[step] = record;
    parent = record;
  }
  parent[steps.at(-1) ?? ""] = value;
}

function removeField(document: Document, steps: readonly string[]): void {
  if (isInFinalizers(steps)) return setFinalizer(document, steps[2], false);
  let parent: unknown = document;
  for (const step of steps.slice(0, -1)) {
    if (!isRecord(parent) || !Object.hasOwn(parent, step)) return;
    parent = parent[step];
  }
  if (isRecord(parent)) delete parent[steps.at(-1) ?? ""];
}
