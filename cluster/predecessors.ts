// Machines whose name another machine took. The new machine's record remembers them until their blocks are reclaimed.

import type { Block } from "#core/cluster/membership.ts";
import type { NodeRecord, Predecessor } from "./records.ts";

/** Keeps the record small. Older machines are forgotten by hand. */
const MAX_PREDECESSORS = 32;

/** For the record of a machine that registers over `before`. `blocks`: all blocks under that name. */
export function predecessorsAfter(
  before: NodeRecord | undefined,
  successor: string,
  blocks: readonly Block[],
): Predecessor[] | undefined {
  if (before === undefined) return undefined;
  const { epoch, instance, fence, machine, eniIDs, predecessors = [] } = before;
  const replaced =
    instance === successor || machine === undefined
      ? []
      : [{ epoch, instance, fence, machine, eniIDs }];
  const left = [...predecessors, ...replaced].filter((one) =>
    blocks.some((block) => block.epoch === one.epoch),
  );
  return left.length === 0 ? undefined : left.slice(-MAX_PREDECESSORS);
}

/** Those that were other instances. The cloud cannot tell two epochs on one instance apart. */
export const predecessorsOf = (record: NodeRecord | undefined): readonly Predecessor[] =>
  (record?.predecessors ?? []).filter(
    ({ machine }) => machine["instance"] !== record?.machine?.["instance"],
  );
