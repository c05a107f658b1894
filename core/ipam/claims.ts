// A claim gets its block, and gives it back.

import { allocate, holderOf, release } from "./allocations.ts";
import { type BlockWish, type Choice, chooseBlock } from "./choose-block.ts";
import { allocated } from "./condition.ts";
import type { Draft } from "./draft.ts";
import { isOpenTo, matchingPools, namedPool, unavailable } from "./find-pool.ts";
import type { Placed } from "./identity.ts";
import { newMetadata, nextObject } from "./metadata.ts";
import type { ClaimSpec } from "./objects.ts";
import { NO_MATCH, waitAfter, waitOrRefuse } from "./pending.ts";
import { immutable } from "./pool-kind.ts";
import type { Refusal } from "./refusal.ts";
import type { Actor, Writing } from "./request.ts";
import { changedField, isSame } from "./same.ts";

const FIXED = [
  "ipFamily",
  "prefixLength",
  "address",
  "poolRef",
  "poolSelector",
] as const satisfies readonly (keyof ClaimSpec)[];

export function createClaim(draft: Draft, writing: Writing<"claims">): Refusal | undefined {
  const { actor, identity, wanted } = writing;
  const { project } = identity;
  const { requestedCIDRs, previousPool } = wanted;
  const status = {
    phase: "Pending",
    conditions: [],
    ...(requestedCIDRs && { requestedCIDRs }),
    ...(requestedCIDRs && previousPool && { poolRef: previousPool }),
  } as const;
  const spec = completed(wanted.spec, project);
  const metadata = newMetadata(draft.occasion, writing);
  const claim = { ...identity, object: { metadata, spec, status } };
  return waitOrRefuse(draft, actor, claim, bindClaim(draft, actor, claim));
}

/** What is left out has its default; whose claim it is does not change. */
const completed = (spec: ClaimSpec, project: string): ClaimSpec => ({
  ...spec,
  ...(project === "" ? {} : { project }),
  reclaimPolicy: spec.reclaimPolicy ?? "Delete",
});

/** Changes nothing when it refuses. */
export function bindClaim(
  draft: Draft,
  actor: Actor,
  claim: Placed<"claims">,
): Refusal | undefined {
  const previous = claim.object.status.requestedCIDRs?.[0];
  const choice = choose(draft, actor, claim.project, { ...claim.object.spec, previous });
  if ("refused" in choice) return choice;
  const origin = claim.object.status.poolRef?.name;
  if (origin !== undefined && origin !== choice.pool.name) return otherPool(origin, choice);
  const { name, object } = allocate(draft, holderOf(claim), choice);
  const { allocatedCIDR, conditions: of } = object.status;
  const conditions = allocated(draft.occasion, of[0]?.message ?? "");
  const status = {
    phase: "Bound",
    allocatedCIDR,
    boundAllocationRef: { name },
    poolRef: object.spec.poolRef,
    conditions,
  } as const;
  draft.apply({ ...claim, object: { ...claim.object, status } });
  return undefined;
}

/** A parent must not allocate the block of an imported claim: the child pool that held it may come later. */
function otherPool(origin: string, { pool }: Choice): Refusal {
  const message = `the block in the manifest's status came from pool ${origin}; remove status.poolRef to take it from pool ${pool.name}`;
  return { refused: "missing", message, wait: { reason: "PoolNotFound", message } };
}

export function choose(
  { books }: Draft,
  actor: Actor,
  project: string,
  wish: BlockWish & Pick<ClaimSpec, "poolRef" | "poolSelector">,
): Choice | Refusal {
  const mayTake = (pool: Placed<"pools">) => isOpenTo(actor, project, pool);
  if (wish.poolRef !== undefined) {
    if (wish.poolSelector !== undefined)
      return {
        refused: "unacceptable",
        message: "spec.poolRef and spec.poolSelector are mutually exclusive",
        field: "spec.poolSelector",
      };
    const pool = namedPool(books, actor, project, wish.poolRef);
    return "refused" in pool ? pool : chooseBlock(books, pool, wish, mayTake);
  }
  let refusal: Refusal | undefined;
  const pools = matchingPools(books, actor, project, wish);
  for (const pool of pools.filter((one) => unavailable(one) === undefined)) {
    const choice = chooseBlock(books, pool, wish, mayTake);
    if (!("refused" in choice)) return choice;
    // Of all refusals fullness is the one that passes.
    if (refusal?.refused !== "exhausted") refusal = choice;
  }
  // A better match may still be created.
  if (refusal !== undefined) return { wait: waitAfter(refusal), ...refusal };
  return { ...((pools[0] && unavailable(pools[0])) ?? NO_MATCH), isUnmatched: true };
}

export function replaceClaim(
  draft: Draft,
  { wanted }: Writing<"claims">,
  claim: Placed<"claims">,
): Refusal | undefined {
  const { spec: before } = claim.object;
  const fixed =
    changedField(before, wanted.spec, FIXED) ??
    ((wanted.spec.project ?? claim.project) === claim.project ? undefined : "project");
  if (fixed !== undefined) return immutable(`spec.${fixed}`);
  const object = nextObject(claim.object, wanted, completed(wanted.spec, claim.project));
  if (!isSame(object, claim.object)) draft.apply({ ...claim, object });
  return undefined;
}

/** Frees the claim's block, unless its allocation is to stay. */
export function deleteClaim(draft: Draft, claim: Placed<"claims">): undefined {
  const { kind, project, namespace, name, object } = claim;
  const { boundAllocationRef } = object.status;
  const allocation =
    boundAllocationRef &&
    draft.books.find({ kind: "allocations", project, namespace, name: boundAllocationRef.name });
  draft.apply({ kind, project, namespace, name });
  if (allocation === undefined) return;
  if (object.spec.reclaimPolicy === "Retain") {
    const { claimRef: _holder, ...spec } = allocation.object.spec;
    draft.apply({ ...allocation, object: { ...allocation.object, spec } });
  } else release(draft, allocation);
}
