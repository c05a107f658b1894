// The cluster's blocks and the pools of `cocoon-net serve` lie in one store, and no address may be of both.

import * as z from "zod/mini";
import { type Prefix, formatPrefix, overlaps } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { readLayout } from "#core/ipam/layout.ts";
import type { CentralStore } from "./central-store.ts";
import { readNamed } from "./read-all.ts";
import { readAs } from "./records.ts";
import type { Condition, KeyChange } from "./store.ts";

const MAX_POOLS = 1_000_000;
const PLATFORM = "-";

const poolSchema = z.object({
  spec: z.object({
    visibility: z.optional(z.enum(["platform", "consumer", "shared"])),
    parentPoolRef: z.optional(z.object({ name: z.string() })),
    cidrs: z.optional(z.array(z.string())),
    addresses: z.optional(z.array(z.string())),
  }),
  status: z.object({ allocatedCIDR: z.optional(z.string()) }),
});

/** To go into the transaction that takes the blocks: it fails if a pool came or moved meanwhile, and no pool comes beside it. */
export interface PoolsApart {
  readonly conditions: readonly Condition[];
  readonly changes: readonly KeyChange[];
}

/**
 * Throws `address-unavailable` if a pool of the platform, or one that projects share, has addresses of these blocks. Pools that are one
 * project's own may lie where they will: nodes do not give to projects.
 */
export async function keepPoolsApart(
  { store, keys }: Pick<CentralStore, "store" | "keys">,
  blocks: readonly Prefix[],
): Promise<PoolsApart> {
  if (blocks.length === 0) return { conditions: [], changes: [] };
  const [guard] = await store.get([keys.poolsGuard]);
  refuseOverlap(await readNamed(store, keys.pools, MAX_POOLS), blocks);
  return {
    conditions: [{ key: keys.poolsGuard, is: guard?.revision ?? "absent" }],
    changes: [{ key: keys.poolsGuard, value: "{}" }],
  };
}

/** `pools` are stored records, each named `project/name`. Throws like {@link keepPoolsApart}. */
export function refuseOverlap(
  pools: readonly { readonly name: string; readonly value: string }[],
  blocks: readonly Prefix[],
): void {
  for (const { name: path, value } of pools) {
    const read = readAs(poolSchema, value);
    if ("fault" in read) continue;
    const { spec, status } = read.value;
    const [project = "", name = ""] = path.split("/");
    const isOurs = project === PLATFORM || spec.visibility === "shared";
    // A child lies within its parent.
    if (!isOurs || spec.parentPoolRef !== undefined) continue;
    const held = readLayout(spec, status.allocatedCIDR).blocks;
    for (const block of blocks) {
      const taken = held.find((one) => overlaps(one, block));
      if (taken !== undefined) throw overlap(block, taken, name);
    }
  }
}

const overlap = (block: Prefix, taken: Prefix, pool: string): BrokerError =>
  new BrokerError(
    "address-unavailable",
    `${formatPrefix(block)} overlaps ${formatPrefix(taken)} of pool ${pool}, from which cocoon-net serve gives addresses`,
    { hint: "choose another range, or delete the pool first (cocoon-net pools tree)" },
  );
