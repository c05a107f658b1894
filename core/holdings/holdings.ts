// The addresses that a node has: its blocks, each in a named state, and the addresses that live on other nodes.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, containsIp } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { type NodeBlock, nodePool } from "#core/space/pool.ts";

/**
 * - `open`: the block allocates.
 * - `draining`: an operator is removing it. Its leases are renewed, and it makes no new ones.
 * - `closed`: it is arriving or leaving, and has no addresses. The store and the cloud may have it or not.
 * - `drained`: it was draining, and is now closed.
 * - `hosted`: it belongs to another node, and only `ips` have moved here.
 */
export type BlockState = "open" | "draining" | "closed" | "drained" | "hosted";

export interface HeldBlock extends NodeBlock {
  readonly state: BlockState;
  /** An operator added it, so growth does not release it. */
  readonly isKept: boolean;
}

export interface Holdings {
  /** The node's subnet. It is always open, and `ips` may limit it. */
  readonly first: HeldBlock;
  readonly further: readonly HeldBlock[];
  /** Addresses of the node's own blocks that have moved to other nodes. */
  readonly away: readonly Ip[];
}

export const isClosed = ({ state }: Pick<HeldBlock, "state">): boolean =>
  state === "closed" || state === "drained";

export const isBeingRemoved = ({ state }: HeldBlock): boolean =>
  state === "draining" || state === "drained";

/** The node has the whole block, and its addresses can be in use. */
export const isInService = ({ state }: HeldBlock): boolean =>
  state === "open" || state === "draining";

/** The blocks whose gateways are on the bridge. */
export const servedBlocks = ({
  first,
  further,
}: Holdings): readonly [HeldBlock, ...HeldBlock[]] => [
  first,
  ...further.filter((block) => !isClosed(block)),
];

/** The prefixes of the further blocks that match. Without `matches`: those that the node owns, in any state. */
export const furtherPrefixes = (
  { further }: Holdings,
  matches = ({ state }: HeldBlock): boolean => state !== "hosted",
): readonly Prefix[] => further.filter(matches).map(({ subnet }) => subnet);

export const hostedAddresses = ({ further }: Holdings): readonly Ip[] =>
  further.flatMap(({ ips = [] }) => ips);

export const isSamePrefix = (one: Prefix, other: Prefix): boolean =>
  one.family === other.family && one.base === other.base && one.length === other.length;

export const furtherBlock = ({ further }: Holdings, prefix: Prefix): HeldBlock | undefined =>
  further.find(({ subnet }) => isSamePrefix(subnet, prefix));

/** The block in whose prefix the address lies, whether or not the node has the address. */
export const blockAround = ({ first, further }: Holdings, ip: Ip): HeldBlock | undefined =>
  containsIp(first.subnet, ip) ? first : further.find(({ subnet }) => containsIp(subnet, ip));

export function hasAddress(holdings: Holdings, ip: Ip): boolean {
  const block = blockAround(holdings, ip);
  return block !== undefined && (block.ips?.includes(ip) ?? true) && !holdings.away.includes(ip);
}

/** Whether the address lies in one of the node's own blocks. */
export function isHome(holdings: Holdings, ip: Ip): boolean {
  const block = blockAround(holdings, ip);
  return block !== undefined && isInService(block);
}

/** With `leased`, a draining block has only those addresses, so that their holders can renew. */
export function poolFrom(holdings: Holdings, leased?: readonly Ip[]): Pool {
  const [first, ...further] = servedBlocks(holdings);
  const blocks = further.map((block) =>
    block.state === "draining" && leased !== undefined
      ? { ...block, ips: leased.filter((ip) => containsIp(block.subnet, ip)) }
      : block,
  );
  return nodePool({ ...first, blocks, away: holdings.away });
}
