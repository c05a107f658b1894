// doctor --traffic --cluster: the other nodes' gateways, which the probes ping.

import { ipFromNumber, parseIp } from "#core/address/address.ts";
import { containsIp, formatPrefix, isSingle } from "#core/address/prefix.ts";
import type { Peer } from "#core/cluster/peer-routes.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readNodes } from "#cluster/read-nodes.ts";
import type { PeerGateway } from "./paths.ts";
import { type PathFinding, pathFinding } from "./path-finding.ts";

/** Each is pinged by two probes, all at once. */
const MAX_NODES = 32;

export interface OtherNodes {
  readonly gateways: readonly PeerGateway[];
  /** What is not tested, and why. */
  readonly skipped: readonly PathFinding[];
}

export async function otherNodes(central: CentralStore, own: string): Promise<OtherNodes> {
  const { nodes } = await readNodes(central);
  const others = nodes.filter(({ node, blocks }) => node !== own && blocks.length > 0);
  // A cloud does not always route a node's gateway. Only nodes on platform local record an address.
  const testable = others.flatMap(({ node, address, record, blocks }) => {
    const ip = parseIp(record?.gateway ?? "");
    const block = ip && blocks.find((one) => containsIp(one, ip));
    return ip === undefined || address === undefined || block === undefined
      ? []
      : [{ node, ip, address, block: formatPrefix(block) }];
  });
  return someNodes(testable, others.length);
}

/** From the broker's list of peers. A node that takes its block from Kubernetes has its gateway at the first address. */
export function listedNodes(peers: readonly Peer[]): OtherNodes {
  const testable = peers.flatMap(({ node, address, blocks }) => {
    const block = blocks.find((one) => one.family === 4 && !isSingle(one));
    return address === undefined || block === undefined
      ? []
      : [{ node, ip: ipFromNumber(4, block.base + 1n), address, block: formatPrefix(block) }];
  });
  return someNodes(testable, peers.length);
}

/** `total` counts the nodes that cannot be tested too. */
export function someNodes(testable: readonly PeerGateway[], total: number): OtherNodes {
  const gateways = testable
    .map((gateway) => ({ gateway, rank: testable.length > MAX_NODES ? Math.random() : 0 }))
    .toSorted((one, other) => one.rank - other.rank)
    .slice(0, MAX_NODES)
    .map(({ gateway }) => gateway);
  const left = total - gateways.length;
  if (left === 0 && total > 0) return { gateways, skipped: [] };
  const finding = pathFinding(
    { from: "vm", to: "gateway" },
    "skipped",
    left === 0
      ? "the cluster has no other node"
      : `${left} of ${total} nodes are not tested: a run takes ${MAX_NODES} at random, and only those on platform local with a recorded address`,
  );
  const remedy = "to test a VM of another node, pass --to HOST:PORT";
  return { gateways, skipped: [{ ...finding, remedy, check: "other nodes", node: "other nodes" }] };
}
