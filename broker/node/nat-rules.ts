// The rules that masquerade what leaves the node, for either family.

import { type Prefix, containsIp, formatPrefix } from "#core/address/prefix.ts";
import type { Flow } from "#core/flow.ts";
import { type BridgeBlocks, blocksOf, sharedSubnets } from "./bridge-blocks.ts";
import type { NodeLink, NodeRules, NodeSysctls } from "./machine.ts";

interface Translation extends BridgeBlocks {
  readonly bridge: string;
  readonly secondaryNics: readonly string[];
  readonly clusterCidrs?: readonly Prefix[];
  readonly masquerade: boolean;
  readonly noMasqueradeCidrs: readonly Prefix[];
  readonly peerSources?: readonly Prefix[];
  readonly exemptsBridged?: boolean;
}

/** One range of the other family would make iptables refuse the whole chain. */
export const ofFamily = ({ subnet }: BridgeBlocks, ranges: readonly Prefix[]): readonly Prefix[] =>
  ranges.filter(({ family }) => family === subnet.family);

export function postroutingRules(network: Translation): readonly string[] {
  if (!network.masquerade) return [];
  const rules = blocksOf(network).flatMap(({ subnet }) => masqueradeRules(network, subnet));
  const canReceiveVms = (network.clusterCidrs ?? []).length + sharedSubnets(network).length > 0;
  return [
    ...(network.exemptsBridged === true ? [BRIDGED] : []),
    ...(canReceiveVms ? OPEN_CONNECTIONS : []),
    ...rules,
  ];
}

/** br_netfilter shows a frame to the NAT rules on each bridge that it crosses, also before it has reached ours. */
const BRIDGED = "-m physdev --physdev-is-bridged -j RETURN";

/**
 * Whether a veth joins another bridge to a link of this host, as Proxmox's firewall does for each VM. Other hosts do not get the
 * rule: its match loads br_netfilter, and small kernels lack it. A rule that stands stays, so that it does not follow each VM.
 */
export function mustExemptBridged(
  bridge: string,
  links: readonly NodeLink[],
  rules: NodeRules,
  sysctls: NodeSysctls,
): boolean {
  const others = links.filter(({ kind, name }) => kind === "bridge" && name !== bridge);
  const indexes = new Set<number | undefined>(others.map(({ index }) => index));
  const isChained = links.some(
    ({ kind, master, peerNamespace }) =>
      kind === "veth" && peerNamespace === undefined && indexes.has(master),
  );
  const stands = rules.tables.nat.some(
    (line) => line.startsWith("-A COCOON-NET-") && line.endsWith(BRIDGED),
  );
  return stands || (isChained && sysctls.read("net/bridge/bridge-nf-call-iptables") !== undefined);
}

/**
 * To conntrack, a migrated VM's next segment starts a connection, although an outside host opened it. A segment from an ephemeral
 * port to a service's port is still masqueraded: the VM opened that connection, and must get its reset.
 */
const OPEN_CONNECTIONS = ["--sport 0:32767", "--dport 32768:65535"].map(
  (ports) => `-p tcp -m tcp ${ports} ! --tcp-flags FIN,SYN,RST,ACK SYN -j RETURN`,
);

function masqueradeRules(network: Translation, subnet: Prefix): readonly string[] {
  const source = `-s ${formatPrefix(subnet)} `;
  return [
    ...ofFamily(network, [...network.noMasqueradeCidrs, ...(network.peerSources ?? [])]).map(
      (cidr) => `${source}${destination(cidr)}-j RETURN`,
    ),
    ...network.secondaryNics.map((nic) => `${source}-o ${nic} -j RETURN`),
    `${source}! -o ${network.bridge} -j MASQUERADE`,
  ];
}

const TCP = 6;

/**
 * A migrated VM sends before its subnet has a NAT rule here. The replies of such an untranslated flow pass the subnet's node, and
 * stop when that node is down. A TCP connection would not survive a change of its source address.
 */
export function returnsViaHome(network: Translation, { original, reply }: Flow): boolean {
  return (
    network.masquerade &&
    original.protocol !== TCP &&
    original.destination === reply.source &&
    // The address may be leased and not listed yet.
    (network.blocks ?? []).some(
      ({ isShared, subnet }) => isShared && containsIp(subnet, original.source),
    ) &&
    !network.noMasqueradeCidrs.some((cidr) => containsIp(cidr, original.destination))
  );
}

/** iptables-save leaves out a destination that is everything. */
export const destination = (cidr: Prefix): string =>
  cidr.length === 0 ? "" : `-d ${formatPrefix(cidr)} `;
