// What the IPv6 set-up must know of the host, and what on the host keeps IPv6 from working.

import { containsIp, formatPrefix, overlaps, prefixOf } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { BrokerError } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import { type NodeNetwork, advertisementsKey } from "./desired.ts";
import { exitNics, someGuest } from "./exits.ts";
import type { NodeProblem } from "./forward-problems.ts";
import { type Ipv6Host, ipv6ForwardingKey, ipv6OffKey } from "./ipv6.ts";
import type { NodeLink, NodePorts, NodeSysctls } from "./machine.ts";

/** RFC 8200. The kernel takes IPv6 off an interface with a smaller MTU. */
const SMALLEST_MTU = 1_280;

/** Why this host cannot serve the prefix at all. */
export function ipv6Obstacle({ mtu }: NodeNetwork, sysctls: NodeSysctls): BrokerError | undefined {
  const off = sysctls.read(ipv6OffKey("all"));
  const obstacle = (why: string, hint: string) =>
    new BrokerError("invalid-config", `pods and VMs have no IPv6: ${why}`, { hint });
  if (off === undefined)
    return obstacle(
      "this kernel has no IPv6",
      "remove ipv6.disable=1 from the kernel's command line and reboot",
    );
  if (off !== "0")
    return obstacle(
      "IPv6 is disabled on this host",
      "run sysctl -w net.ipv6.conf.all.disable_ipv6=0, and remove that setting from /etc/sysctl.d",
    );
  if (mtu >= SMALLEST_MTU) return undefined;
  return obstacle(`the MTU is ${mtu}, and IPv6 needs ${SMALLEST_MTU}`, "raise the uplink's MTU");
}

export async function readIpv6Host(
  network: NodeNetwork,
  links: readonly NodeLink[],
  ports: NodePorts,
): Promise<Ipv6Host> {
  const { ipv6Prefix, bridge, manageIptables } = network;
  const memory = ports.memory.load();
  const wasSetUp = memory.ipv6Tables !== undefined;
  if (ipv6Prefix === undefined) return { wasSetUp };
  // An interface that forwards already has ignored advertisements before us.
  const listens = (nic: string): boolean =>
    advertisementsKey(nic) in memory.sysctls || ports.sysctls.read(ipv6ForwardingKey(nic)) === "0";
  const nics = links
    .filter(({ name, master }) => master === undefined && name !== bridge && name !== "lo")
    .map(({ name }) => name);
  const sender = { bridge, guest: twinOf(ipv6Prefix, someGuest(network)) };
  return {
    wasSetUp,
    autoconfigured: ["default", ...nics].filter(listens),
    exitNics: manageIptables ? await exitNics(sender, links, ports.ipv6.routing) : [],
  };
}

/** A cloud routes a part of the uplink's own network to the node. */
export function prefixOverlaps(
  { ipv6Prefix: prefix, bridge, platform }: NodeNetwork,
  links: readonly NodeLink[],
): readonly NodeProblem[] {
  if (prefix === undefined) return [];
  return links.flatMap(({ name, addresses }) => {
    const other = addresses.find(({ ip, length }) =>
      isCloud(platform) ? containsIp(prefix, ip) : overlaps(prefix, prefixOf(ip, length)),
    );
    if (other === undefined || name === bridge) return [];
    const error = new BrokerError(
      "invalid-config",
      `the IPv6 prefix ${formatPrefix(prefix)} overlaps ${other.ip}/${other.length} on ${name}: hosts there cannot reach VMs and pods, and may have the same addresses`,
      { hint: `give ${name} or cocoon-net another IPv6 prefix` },
    );
    return [{ item: `IPv6 network of ${name}`, error }];
  });
}
