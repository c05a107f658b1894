// Gives a test node's uplink IPv6, with an outside host behind the router.

import type { ServingNode } from "#test/kit/serving-node.ts";
import { type Shell, sh } from "./linux-vm.ts";

export const FAR = "2001:db8:f::9";
export const NODE_IPV6 = "2001:db8:1::2";

/** The router sends `routed` to the node. It asks for every other address of 2001:db8:1::/64 on the link. */
export async function wireUplink(
  node: Pick<ServingNode, "namespace" | "uplink">,
  ...routed: string[]
): Promise<Shell> {
  const router = { namespace: node.uplink };
  await sh(
    router,
    `sysctl -qw net.ipv6.conf.all.forwarding=1
    ip address add 2001:db8:1::1/64 dev router0 nodad
    ip address add ${FAR}/128 dev router0 nodad
    ${routed.map((prefix) => `ip route add ${prefix} via ${NODE_IPV6}`).join("\n")}`,
  );
  await sh(
    node,
    `ip address add ${NODE_IPV6}/64 dev eth0 nodad; ip route add default via 2001:db8:1::1`,
  );
  return router;
}

/** Nothing listens on the port, so `refused` means that the packet arrived, or that a rule rejected it. */
export async function connect({ namespace }: Shell, ip: string, seconds = 1) {
  const script = `exec 3<>/dev/tcp/${ip}/9`;
  const { code, stderr } = await namespace.attempt(["timeout", `${seconds}`, "bash", "-c", script]);
  return code === 124 ? "hangs" : /refused/.test(stderr) ? "refused" : "fails";
}
