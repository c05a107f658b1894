// The blocks behind a node's bridge, and which of them are split between nodes.

import type { Ip } from "#core/address/address.ts";
import { type Prefix, containsIp } from "#core/address/prefix.ts";

export interface BridgeBlock {
  readonly gateway: Ip;
  readonly subnet: Prefix;
  /** Only `ips` are on this node. The subnet's other addresses are elsewhere. */
  readonly isShared?: boolean | undefined;
  readonly ips?: readonly Ip[] | undefined;
}

export interface BridgeBlocks extends BridgeBlock {
  /** Beside the subnet. */
  readonly blocks?: readonly BridgeBlock[];
  /** Addresses of the node's blocks that it routes to other nodes. */
  readonly away?: readonly Ip[];
}

export const blocksOf = (network: BridgeBlocks): readonly BridgeBlock[] => [
  network,
  ...(network.blocks ?? []),
];

/** Subnets of which some addresses are elsewhere. */
export const sharedSubnets = (network: BridgeBlocks): readonly Prefix[] =>
  blocksOf(network).flatMap(({ subnet, isShared }) => (isShared ? [subnet] : []));

/** The node's own blocks from which it routes addresses to other nodes. */
export const lentSubnets = (network: BridgeBlocks): readonly Prefix[] =>
  blocksOf(network).flatMap(({ subnet }) =>
    network.away?.some((ip) => containsIp(subnet, ip)) === true ? [subnet] : [],
  );
