// What a node's record says about its VMs' policies, and whether another node would give a VM the same policy.

import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import * as z from "zod/mini";
import type { Feature } from "#core/cluster/move.ts";
import { CLOSED, OPEN, type PolicySettings, BUILT_IN_POLICIES } from "#core/policy/policy.ts";

export const nodePoliciesSchema = z.object({
  default: z.string(),
  /** A digest of each defined policy's entries, by its name. */
  digests: z.record(z.string(), z.string()),
  /** Without the MAC check, a VM cannot have a policy of its own. */
  checksMacs: z.boolean(),
});
export type NodePolicies = z.infer<typeof nodePoliciesSchema>;

/** The policy that a VM had on its last node. */
export const carriedPolicySchema = z.object({
  name: z.string(),
  digest: z.string(),
  /** False for that node's default. */
  isOwn: z.boolean(),
});
export type CarriedPolicy = z.infer<typeof carriedPolicySchema>;

/** What a record without the field stands for. */
export const USUAL_POLICIES: NodePolicies = { default: OPEN, digests: {}, checksMacs: true };

/** Undefined for a release without policies. After going back to one, a node's record may still list policies. */
export const policiesOf = (
  features: readonly string[],
  record: { readonly policies?: NodePolicies | undefined } | undefined,
): NodePolicies | undefined =>
  features.includes("policies" satisfies Feature)
    ? (record?.policies ?? USUAL_POLICIES)
    : undefined;

export const unlessUsual = (policies: NodePolicies): NodePolicies | undefined =>
  isDeepStrictEqual(policies, USUAL_POLICIES) ? undefined : policies;

export function nodePoliciesOf(
  { vmPolicy, policies }: PolicySettings,
  checksMacs: boolean,
): NodePolicies {
  const digests = Object.entries(policies).map(([name, lists]) => {
    const text = JSON.stringify([lists.out.toSorted(), lists.in.toSorted()]);
    return [name, hash("sha256", text).slice(0, 16)] as const;
  });
  return { default: vmPolicy, digests: Object.fromEntries(digests), checksMacs };
}

/** Undefined for a VM that is open by default. */
export function carriedPolicy(
  node: NodePolicies,
  own: string | undefined,
): CarriedPolicy | undefined {
  const name = own || node.default;
  return name === OPEN && !own
    ? undefined
    : { name, digest: digestOf(node, name), isOwn: Boolean(own) };
}

/** Why the VM must not move to the node `to`, whose `policies` are undefined for an earlier release. */
export function policyRefusal(
  carried: CarriedPolicy | undefined,
  to: string,
  policies: NodePolicies | undefined,
): string | undefined {
  const { name, digest, isOwn } = carried ?? { name: OPEN, digest: OPEN, isOwn: false };
  const has = `its VM has the policy ${name}`;
  if (policies === undefined)
    return name === OPEN
      ? undefined
      : `${has}, and ${to} runs a release without policies: upgrade it`;
  if (!isOwn)
    return digestOf(policies, policies.default) === digest
      ? undefined
      : `${has} by default, and vm-policy on ${to} is a different one: give the VM that policy with cocoon-net vm set --policy, or give both nodes the same vm-policy`;
  if (!policies.checksMacs && name !== OPEN)
    return `${has}, which ${to} cannot enforce without guest-mac-check`;
  if (digestOf(policies, name) === digest) return undefined;
  const differs = Object.hasOwn(policies.digests, name) ? "defines differently" : "does not define";
  return `${has}, which ${to} ${differs}: give both nodes the same definition, and reload them`;
}

/** A policy that is not defined counts as `closed`. */
function digestOf({ digests }: NodePolicies, name: string): string {
  if (BUILT_IN_POLICIES.includes(name)) return name;
  return (Object.hasOwn(digests, name) ? digests[name] : undefined) ?? CLOSED;
}
