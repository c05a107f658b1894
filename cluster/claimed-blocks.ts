// Addresses that are not free although no block's key says so: blocks whose keys may be lost, and the nodes' own networks.

import { parsePrefix } from "#core/address/prefix.ts";
import type { Block } from "#core/cluster/membership.ts";
import type { Keys } from "./keys.ts";
import { readPeers } from "./peers.ts";
import { readNamed } from "./read-all.ts";
import { MAX_NODES } from "./read-nodes.ts";
import { readDispute } from "./records.ts";
import { readRollCall } from "./roll-call.ts";
import type { Store } from "./store.ts";

/** A node that is switched off cannot restore its keys, and neither can one that an overlap keeps from registering. */
export async function claimedByOthers(
  store: Store,
  keys: Keys,
  own: string,
): Promise<readonly Block[]> {
  const subnets = await readNamed(store, keys.subnets(), MAX_NODES);
  const disputes = await readNamed(store, keys.allDisputes, MAX_NODES);
  const claims = [
    ...subnets.map(({ name, value }) => ({
      node: name,
      blocks: [parsePrefix(value) ?? []].flat(),
    })),
    ...disputes.flatMap(({ key, value }) => {
      const read = readDispute(value);
      if ("fault" in read) return [];
      const { node, blocks } = read.value;
      return {
        node: key.startsWith(keys.unregistered()) ? `${node} (unregistered)` : node,
        blocks,
      };
    }),
  ];
  const networks = [...(await readPeers({ store, keys }))].map(([node, peer]) => ({
    node: `${node} (its own network)`,
    blocks: peer.networks,
  }));
  const lost = (await readRollCall({ store, keys })).withheld
    .filter(({ node }) => node !== own)
    .map(({ node, prefix }) => ({ node: `${node} (missing since a restore)`, blocks: [prefix] }));
  return [...claims, ...networks, ...lost]
    .filter(({ node }) => node !== own)
    .flatMap(({ node, blocks }) => blocks.map((prefix) => ({ prefix, node, epoch: 0 })));
}
