// The part of an object that says which one it is.

import type { Identity } from "./identity.ts";
import type { ClientMetadata, Condition, Metadata } from "./objects.ts";
import type { Occasion, Wanted } from "./request.ts";
import { isSame } from "./same.ts";

export function newMetadata(
  { now, newUid }: Occasion,
  { identity, wanted = {} }: { identity: Identity; wanted?: Omit<Wanted, "spec"> },
): Metadata {
  const { name, namespace } = identity;
  return {
    name,
    ...(namespace === "" ? {} : { namespace }),
    uid: newUid(),
    generation: 1,
    creationTimestamp: now,
    ...clientFields(wanted),
  };
}

/** The object with its next text; its generation grows with the spec alone. */
export function nextObject<Spec, Status extends { readonly conditions: readonly Condition[] }>(
  before: { readonly metadata: Metadata; readonly spec: Spec; readonly status: Status },
  wanted: Omit<Wanted, "spec">,
  spec: Spec,
): { readonly metadata: Metadata; readonly spec: Spec; readonly status: Status } {
  const {
    labels: _labels,
    annotations: _annotations,
    ownerReferences: _owners,
    finalizers: _finalizers,
    managedFields: _fields,
    ...own
  } = before.metadata;
  const generation = own.generation + (isSame(before.spec, spec) ? 0 : 1);
  const conditions = before.status.conditions.map((one) => ({
    ...one,
    observedGeneration: generation,
  }));
  return {
    metadata: { ...own, generation, ...clientFields(wanted) },
    spec,
    status: { ...before.status, conditions },
  };
}

/** Picks the metadata that clients set. */
export function clientFields(metadata: ClientMetadata): ClientMetadata {
  const { labels, annotations, ownerReferences, finalizers = [], managedFields } = metadata;
  return {
    ...(labels === undefined ? {} : { labels }),
    ...(annotations === undefined ? {} : { annotations }),
    ...(ownerReferences === undefined ? {} : { ownerReferences }),
    ...(finalizers.length === 0 ? {} : { finalizers }),
    ...(managedFields === undefined ? {} : { managedFields }),
  };
}
