// Task: removes draining blocks once they are unused. A node that removes none does not load the steps.

import type { RemovalAnswer, RemovalRequest } from "#api/blocks.ts";
import type { Prefix } from "#core/address/prefix.ts";
import { inWords } from "#core/errors.ts";
import { furtherPrefixes, isBeingRemoved } from "#core/holdings/holdings.ts";
import type { Exclusively } from "#core/one-at-a-time.ts";
import { SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { BlockNode } from "./block-node.ts";

export interface BlockRemover extends Keeper {
  readonly remove: (request: RemovalRequest) => Promise<RemovalAnswer>;
}

const [DRAINING, FAILED] = ["draining-block", "block-removal"] as const;
/** Between two checks while a block drains. The end of an offer is no commit, so nothing else reports it. */
const WHILE_DRAINING = 2 * SECOND;

/** `exclusively` keeps other changes of the node's blocks away. */
export function blockRemover(node: BlockNode, exclusively: Exclusively): BlockRemover {
  const { addresses, health } = node;
  const draining = (): readonly Prefix[] => furtherPrefixes(addresses.holdings, isBeingRemoved);
  const keeper = createKeeper({
    name: "block-removal",
    trouble: (error) => health.warn(FAILED, `a drained block is not removed: ${inWords(error)}`),
    recovered: () => health.clear(FAILED),
    async look() {
      if (draining().length === 0) return undefined;
      const { isUnused } = await import("./block-node.ts");
      const { detachDrained, drainingText } = await import("./remove-block.ts");
      health.warn(DRAINING, () => drainingText(node, draining()));
      for (const block of draining())
        if (isUnused(node, block)) await exclusively(() => detachDrained(node, block));
      return WHILE_DRAINING;
    },
  });
  return {
    ...keeper,
    async remove(request) {
      const { removeBlock } = await import("./remove-block.ts");
      return exclusively(() => removeBlock(node, request)).finally(() => keeper.touch());
    },
  };
}
