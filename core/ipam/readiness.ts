// The status that clients see. The Ready condition is derived on reading, so objects of earlier releases have it too.

import type { Placed } from "./identity.ts";
import type { Condition } from "./objects.ts";
import { isPending } from "./pending.ts";

export function servedStatus(placed: Placed): object {
  const { metadata, status } = placed.object;
  const observedGeneration = metadata.generation;
  const conditions = [...(status.conditions ?? []), readyCondition(placed)];
  return {
    ...status,
    ...(placed.kind === "vips" ? vipFields(placed) : {}),
    conditions: conditions.map((condition) => ({ ...condition, observedGeneration })),
    observedGeneration,
  };
}

/** A full pool is ready: a parent whose children use all of it must not fail an install. */
function readyCondition({ kind, name, object }: Placed): Omit<Condition, "observedGeneration"> {
  const [stored] = object.status.conditions ?? [];
  if (stored !== undefined) return { ...stored, type: "Ready" };
  const { phase = "Unknown" } = object.status;
  return {
    type: "Ready",
    status: phase === "Ready" ? "True" : "False",
    reason: phase,
    message: `${kind}/${name} is ${phase}`,
    lastTransitionTime: object.metadata.creationTimestamp,
  };
}

function vipFields(vip: Placed<"vips">): object {
  const { allocatedIPv6Address, allocatedAddress = allocatedIPv6Address } = vip.object.status;
  return isPending(vip) ? { phase: "Pending" } : { phase: "Bound", allocatedAddress };
}
