// The changes of a node's holdings. Each can be repeated, and returns the same object when it has nothing to do.

import { type Ip, ipFromNumber } from "#core/address/address.ts";
import type { Prefix } from "#core/address/prefix.ts";
import type { NodeBlock } from "#core/space/pool.ts";
import {
  type BlockState,
  type HeldBlock,
  type Holdings,
  blockAround,
  furtherBlock,
  hasAddress,
  isBeingRemoved,
  isClosed,
  isSamePrefix,
} from "./holdings.ts";

/** Adds the blocks that the node lacks, closed. */
export function addBlocks(holdings: Holdings, prefixes: readonly Prefix[]): Holdings {
  const added = prefixes
    .filter((subnet) => furtherBlock(holdings, subnet) === undefined)
    .map((subnet): HeldBlock => {
      const gateway = ipFromNumber(subnet.family, subnet.base + 1n);
      return { subnet, gateway, state: "closed", ips: [], isKept: false };
    });
  return added.length === 0 ? holdings : { ...holdings, further: [...holdings.further, ...added] };
}

export const openBlocks = (holdings: Holdings, prefixes: readonly Prefix[]): Holdings =>
  update(addBlocks(holdings, prefixes), prefixes, (block) =>
    inState(block, isBeingRemoved(block) ? "draining" : "open"),
  );

export const closeBlocks = (holdings: Holdings, prefixes: readonly Prefix[]): Holdings =>
  update(addBlocks(holdings, prefixes), prefixes, (block) =>
    inState(block, isBeingRemoved(block) ? "drained" : "closed"),
  );

/** An operator removes the block. */
export const drainBlock = (holdings: Holdings, prefix: Prefix): Holdings =>
  markByOperator(holdings, prefix, { open: "draining", closed: "drained" });

/** An operator adds the block, or cancels its removal. */
export const keepBlock = (holdings: Holdings, prefix: Prefix): Holdings =>
  markByOperator(holdings, prefix, { open: "open", closed: "closed" });

export const forgetBlocks = (holdings: Holdings, prefixes: readonly Prefix[]): Holdings =>
  update(holdings, prefixes, () => undefined);

/** The address comes to the node. `home` is its block, as its VM knows it. */
export function hostAddress(
  before: Holdings,
  ip: Ip,
  { subnet, gateway }: Pick<NodeBlock, "subnet" | "gateway">,
): Holdings {
  if (hasAddress(before, ip)) return before;
  const holdings = { ...before, away: before.away.filter((one) => one !== ip) };
  if (hasAddress(holdings, ip)) return holdings;
  const block = blockAround(holdings, ip);
  const ips = [...(block?.ips ?? []), ip];
  if (block === holdings.first) return { ...holdings, first: { ...block, ips } };
  if (block !== undefined)
    return update(holdings, [block.subnet], () => ({ ...block, state: "hosted", ips }));
  const hosted: HeldBlock = { subnet, gateway, state: "hosted", ips, isKept: false };
  return { ...holdings, further: [...holdings.further, hosted] };
}

/** The address leaves the node. A hosted block goes with its last address. */
export function giveUpAddress(holdings: Holdings, ip: Ip): Holdings {
  const block = blockAround(holdings, ip);
  if (block === undefined || !hasAddress(holdings, ip)) return holdings;
  const ips = block.ips?.filter((one) => one !== ip);
  if (block.state === "hosted")
    return update(holdings, [block.subnet], () => (ips?.length ? { ...block, ips } : undefined));
  const first = block === holdings.first ? { ...block, ips } : holdings.first;
  return { ...holdings, first, away: [...holdings.away, ip] };
}

function markByOperator(
  holdings: Holdings,
  prefix: Prefix,
  states: Readonly<Record<"open" | "closed", BlockState>>,
): Holdings {
  return update(holdings, [prefix], (block) => {
    if (block.state === "hosted") return block;
    const state = isClosed(block) ? states.closed : states.open;
    return inState(block.isKept ? block : { ...block, isKept: true }, state);
  });
}

function inState(block: HeldBlock, state: BlockState): HeldBlock {
  if (block.state === state) return block;
  return { ...block, state, ips: isClosed({ ...block, state }) ? [] : undefined };
}

/** Replaces the further blocks that have these prefixes. Undefined removes one. */
function update(
  holdings: Holdings,
  prefixes: readonly Prefix[],
  change: (block: HeldBlock) => HeldBlock | undefined,
): Holdings {
  const further = holdings.further.flatMap((block) =>
    prefixes.some((prefix) => isSamePrefix(prefix, block.subnet)) ? (change(block) ?? []) : block,
  );
  const isSame = holdings.further.every((block, place) => block === further[place]);
  return isSame ? holdings : { ...holdings, further };
}
