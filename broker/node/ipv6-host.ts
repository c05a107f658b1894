// What the IPv6 set-up must know of the host, and what on the host keeps IPv6 from working.

import { formatPrefix } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { clashes, isOnLink } from "#core/address/uplink-prefix.ts";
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
  if (ipv6Prefix === undefined)
    return { wasSetUp, lacksIpv6: ports.sysctls.read(ipv6OffKey("all")) === undefined };
  // An interface that forwards already has ignored advertisements before us.
  const listens = (nic: string): boolean =>
    advertisementsKey(nic) in memory.sysctls || ports.sysctls.read(ipv6ForwardingKey(nic)) === "0";
  const nics = links
    .filter(({ name, master }) => master === undefined && name !== bridge && name !== "lo")
    .map(({ name }) => name);
  const sender = { bridge, guest: twinOf(ipv6Prefix, someGuest(network)) };
  return {
    wasSetUp,
    onLinkNic: onLinkUplink(network, links)?.name,
    autoconfigured: ["default", ...nics].filter(listens),
    exitNics: manageIptables ? await exitNics(sender, links, ports.ipv6.routing) : [],
  };
}

/** The uplink, if its router asks for each address of the prefix. A cloud routes the prefix without asking. */
export const onLinkUplink = (
  {
    ipv6Prefix: prefix,
    platform,
    primaryNic,
  }: Pick<NodeNetwork, "ipv6Prefix" | "platform" | "primaryNic">,
  links: readonly NodeLink[],
): NodeLink | undefined =>
  prefix === undefined || isCloud(platform)
    ? undefined
    : links.find(
        ({ name, addresses }) =>
          name === primaryNic && addresses.some((one) => isOnLink(prefix, one)),
      );

export function prefixOverlaps(
  { ipv6Prefix: prefix, bridge, platform, primaryNic }: NodeNetwork,
  links: readonly NodeLink[],
): readonly NodeProblem[] {
  if (prefix === undefined) return [];
  return links.flatMap(({ name, addresses }) => {
    const other = addresses.find((one) =>
      clashes(prefix, one, isCloud(platform) || name === primaryNic),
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

/** Guests' link-local traffic stays on the bridge, where ip6tables sees it only with this switch. */
export function linkLocalProblems(
  network: NodeNetwork,
  sysctls: NodeSysctls,
): readonly NodeProblem[] {
  const filters = (program: string) => sysctls.read(`net/bridge/bridge-nf-call-${program}`) === "1";
  const drops = network.dropInternalAccess && network.manageIptables;
  if (!drops || !filters("iptables") || filters("ip6tables")) return [];
  const error = new BrokerError(
    "invalid-config",
    "drop-internal-access does not cover link-local addresses: br_netfilter is on only for IPv4",
    { hint: "sysctl -w net.bridge.bridge-nf-call-ip6tables=1" },
  );
  return [{ item: "br_netfilter for IPv6", error }];
}
