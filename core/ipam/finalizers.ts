// Finalizers: a deleted object stays, with its addresses, until its last finalizer is removed.

import type { Placed } from "./identity.ts";
import type { ClientMetadata } from "./objects.ts";
import { invalid } from "./pool-kind.ts";
import type { Refusal } from "./refusal.ts";

export const hasFinalizers = ({ finalizers = [] }: ClientMetadata): boolean =>
  finalizers.length > 0;

export const isTerminating = ({ object }: Placed): boolean =>
  object.metadata.deletionTimestamp !== undefined;

/** The generation increases as in Kubernetes: many controllers ignore events that leave it unchanged. */
export function markDeleted<One extends Placed>(placed: One, now: string): One {
  const { object } = placed;
  const generation = object.metadata.generation + 1;
  const metadata = { ...object.metadata, generation, deletionTimestamp: now };
  return { ...placed, object: { ...object, metadata } };
}

export function refuseNewFinalizers(
  { object }: Placed,
  { finalizers = [] }: ClientMetadata,
): Refusal | undefined {
  const added = finalizers.find((name) => object.metadata.finalizers?.includes(name) !== true);
  return added === undefined
    ? undefined
    : invalid("metadata.finalizers", `cannot add ${added}: the object is being deleted`);
}
