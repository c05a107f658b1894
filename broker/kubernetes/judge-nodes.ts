// What the cluster's Nodes mean for this node: whether its subnet is still its own, its peers, and its warnings. Pure.

import type { KubernetesNode } from "#api/kubernetes-nodes.ts";
import { type Prefix, formatPrefix, overlaps } from "#core/address/prefix.ts";
import type { PeerList } from "#core/cluster/peer-routes.ts";
import { coverOf } from "#core/address/span.ts";

type Nodes = ReadonlyMap<string, KubernetesNode>;

export interface LostSubnet {
  readonly why: string;
  readonly next: string;
  /** The Node has another range, which the node can take once its addresses are free. */
  readonly hasNewRange?: true;
  /** The Node still has the range, but so has another Node. */
  readonly isDisputed?: true;
}

/** Kubernetes gives a deleted Node's range to the next Node that joins. */
export function lostSubnet(nodes: Nodes, name: string, subnet: Prefix): LostSubnet | undefined {
  const own = nodes.get(name);
  const served = formatPrefix(subnet);
  if (own === undefined)
    return {
      why: `the Node ${name} does not exist, so another node may get ${served}`,
      next: "restart this node's kubelet to register the node again",
    };
  if (own.podCidr === undefined)
    return {
      why: `the Node ${name} has no IPv4 podCIDR, so another node may get ${served}`,
      next: "run kube-controller-manager with --allocate-node-cidrs and --cluster-cidr",
    };
  if (formatPrefix(own.podCidr) !== served)
    return {
      why: `the Node ${name} has the podCIDR ${formatPrefix(own.podCidr)}, but the pool is ${served}`,
      next: "delete this node's pods and VMs, and end the VMs' leases with cocoon-net leases --forget; the broker then takes the new range",
      hasNewRange: true,
    };
  const rival = [...nodes.values()].find(
    (node) => node !== own && node.podCidr !== undefined && overlaps(node.podCidr, subnet),
  );
  if (rival === undefined) return undefined;
  return {
    why: `the podCIDR of the Node ${rival.name} overlaps ${served}`,
    next: "delete one of the two Nodes, and let it register again",
    isDisputed: true,
  };
}

/** No Node names the cluster's whole range, so the ranges are the podCIDRs, merged. */
export function peersOf(nodes: Nodes, own: string, withIpv6 = false): PeerList {
  const all = [...nodes.values()];
  const hosts = all.filter(({ name, agent }) => name === own || agent === "kubelet");
  const hostAddresses = new Set(hosts.flatMap(({ address }) => address ?? []));
  // A virtual Node gets a podCIDR too, but its VMs have addresses of their host.
  const isVirtual = ({ agent, address }: KubernetesNode): boolean =>
    agent === "virtual-kubelet" ||
    (agent === "unknown" && address !== undefined && hostAddresses.has(address));
  const blocksOf = ({ podCidr, ipv6PodCidr }: KubernetesNode): readonly Prefix[] =>
    [podCidr, withIpv6 ? ipv6PodCidr : undefined].filter((block) => block !== undefined);
  return {
    // Each range becomes a firewall rule.
    ranges: coverOf(all.flatMap(blocksOf)),
    self: nodes.get(own)?.address,
    peers: all
      .filter((node) => node.name !== own && !isVirtual(node))
      .map((node) => ({
        node: node.name,
        address: node.address,
        ...(withIpv6 && node.ipv6Address !== undefined && { ipv6Address: node.ipv6Address }),
        blocks: blocksOf(node),
      }))
      .filter(({ blocks }) => blocks.length > 0),
  };
}
