// The types of pools, claims and allocations, inferred from their schemas in kinds/.

import type * as z from "zod/mini";
import type { allocationSpec, claimSpec } from "#core/ipam/kinds/ip-claim.ts";
import type { poolSpec } from "#core/ipam/kinds/ip-pool.ts";
import type { clientMetadata, labels, storedMetadata } from "#core/ipam/kinds/metadata.ts";
import type { familyName } from "#core/ipam/kinds/network.ts";
import type { nodeSpec } from "#core/ipam/kinds/node.ts";
import type { vipSpec } from "#core/ipam/kinds/proxy.ts";
import type {
  allocationStatus,
  claimStatus,
  condition,
  nodeStatus,
  poolStatus,
  vipStatus,
} from "#core/ipam/kinds/status.ts";

type DeepReadonly<Value> = Value extends object
  ? { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> }
  : Value;
type Infer<Schema> = DeepReadonly<z.infer<Schema>>;

export type FamilyName = Infer<typeof familyName>;
export type Labels = Infer<typeof labels>;
export type ClientMetadata = Infer<typeof clientMetadata>;
export type Metadata = Infer<typeof storedMetadata>;
export type Condition = Infer<typeof condition>;
export type PoolSpec = Infer<typeof poolSpec>;
export type PoolStatus = Infer<typeof poolStatus>;
export type ClaimSpec = Infer<typeof claimSpec>;
export type AllocationSpec = Infer<typeof allocationSpec>;
export type VipSpec = Infer<typeof vipSpec>;
export type NodeStatus = Infer<typeof nodeStatus>;
export type Strategy = NonNullable<NonNullable<PoolSpec["allocation"]>["strategy"]>;
export type Capacity<Count> = Readonly<Record<keyof PoolStatus["capacity"], Count>>;

interface Written<Spec, Status> {
  readonly metadata: Metadata;
  readonly spec: Spec;
  readonly status: Status;
}

/** What people read and the store keeps, by kind. */
export interface ObjectOf {
  readonly pools: Written<PoolSpec, PoolStatus>;
  readonly claims: Written<ClaimSpec, Infer<typeof claimStatus>>;
  readonly allocations: Written<AllocationSpec, Infer<typeof allocationStatus>>;
  readonly vips: Written<VipSpec, Infer<typeof vipStatus>>;
  readonly nodes: Written<Infer<typeof nodeSpec>, NodeStatus>;
}
export type Kind = keyof ObjectOf;
