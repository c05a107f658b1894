// Changes the network of a running local cluster into other real layouts.

import { ROUTER } from "#test/demo/site.ts";
import type { LocalNode } from "./local-cluster.ts";
import { type NetworkNamespace, namespaces } from "./namespaces.ts";

export const sh = (namespace: NetworkNamespace, script: string) =>
  namespace.exec(["sh", "-ec", script]);
export const nodeAddress = ({ index }: LocalNode): string => `192.0.2.1${index}`;

/** The node keeps its address as a /32, and reaches everything through the router. */
export const putBehindRouter = (node: LocalNode) =>
  sh(
    node.namespace,
    `ip address add ${nodeAddress(node)} peer ${ROUTER} dev eth0
    ip address delete ${nodeAddress(node)}/24 dev eth0
    ip route replace default via ${ROUTER} dev eth0
    sysctl -qw net.ipv4.conf.all.rp_filter=1`,
  );

/** As in VirtualBox, the default route leaves by a second NIC that has the same address on every node. The host is hardened. */
export async function addNatNic(
  undo: AsyncDisposableStack,
  { namespace }: LocalNode,
): Promise<void> {
  const { nat } = undo.use(await namespaces("nat"));
  await sh(
    namespace,
    `ip link add eth1 type veth peer name eth0 netns ${nat.name}
    ip address add 10.0.2.15/24 dev eth1; ip link set eth1 up
    ip -n ${nat.name} address add 10.0.2.2/24 dev eth0; ip -n ${nat.name} link set eth0 up
    ip route replace default via 10.0.2.2
    sysctl -qw net.ipv4.conf.all.rp_filter=1`,
  );
}

export async function statusOf(node: LocalNode) {
  const { pool, problems } = JSON.parse((await node.tryCocoonNet("status", "-o", "json")).stdout);
  return {
    block: pool.subnet as string,
    problems: problems as { severity: string; next: string }[],
  };
}
