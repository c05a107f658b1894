// The wire format of POST /v1/pool/blocks and /v1/pool/blocks/remove, which change the node's pool.

import * as z from "zod/mini";

export const blockRequest = z.object({
  /** CIDR notation. Absent: the cluster chooses. */
  subnet: z.optional(z.string().check(z.maxLength(64))),
  /** On an adopted cloud node: the operator has attached the block to the machine. */
  attached: z.optional(z.boolean()),
  dryRun: z.optional(z.boolean()),
});
export type BlockRequest = z.infer<typeof blockRequest>;

export const blockAnswer = z.object({
  /** Absent in a dry run where the cluster chooses. */
  subnet: z.optional(z.string()),
  dryRun: z.boolean(),
  /** What is changed, in order: store, cloud, pool.json. Empty if the pool has the block already. */
  steps: z.array(z.string()),
  /** Addresses of the pool now. */
  size: z.number(),
  /** The other nodes of the cluster route the block by themselves. */
  routedByNodes: z.optional(z.boolean()),
  /** The node had the block already. It now stays until an operator removes it. */
  kept: z.optional(z.boolean()),
});
export type BlockAnswer = z.infer<typeof blockAnswer>;

export const removalRequest = z.strictObject({
  subnet: z.string().check(z.maxLength(64)),
  dryRun: z.optional(z.boolean()),
});
export type RemovalRequest = z.infer<typeof removalRequest>;

export const removalAnswer = z.object({
  subnet: z.string(),
  dryRun: z.boolean(),
  /** False: the block drains, and the broker removes it once it is unused. */
  removed: z.boolean(),
  /** The addresses of the block that are still leased. */
  leased: z.array(z.string()),
  /** Its addresses that have moved to other nodes. Absent if there are none. */
  moved: z.optional(z.array(z.string())),
  /** Addresses of the pool now. */
  size: z.number(),
});
export type RemovalAnswer = z.infer<typeof removalAnswer>;
