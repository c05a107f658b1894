// What the manual promises for a path: whether it passes, and which source address arrives. It knows none of our rules.

import type { Host } from "./hosts.ts";
import type { Prefix } from "./ipv6.ts";
import {
  type End,
  GATEWAY,
  METADATA,
  NODE,
  NODE_AS_GATEWAY,
  OTHER_VETH,
  PLAIN_TAP,
  type Path,
  REMOTE,
  ROUTER,
  ROUTER_VM,
  type Settings,
  TAP,
  VPN_IP,
  isGuest,
  isVm,
} from "./table.ts";

export type Situation = {
  readonly host: Host;
  readonly settings: Settings;
  /** The node has an IPv6 prefix, and the host has its links and rules in both families. */
  readonly ipv6: boolean;
  /** The private one when absent. */
  readonly prefix?: Prefix | undefined;
  /** A flush has removed the rules of the portmap plugin. */
  readonly portmapLost?: boolean;
};

/** `no reply`: the request arrived, and its answer did not. */
export type Outcome = `from ${string}` | "dropped" | "no reply";

export type Expectation = {
  /** Absent where the manual promises nothing. */
  readonly outcome?: Outcome;
  /** The host drops the path on purpose. `status` or `doctor` must print this cause. */
  readonly blockedBy?: RegExp;
  /** The host may prevent the outcome. If it does, `status` or `doctor` must print this cause. */
  readonly unless?: RegExp;
};

export function expectationOf(path: Path, situation: Situation): Expectation {
  const { from, to, way, protocol, family } = path;
  const { host, settings } = situation;
  const betweenVms = isVm(from) && isVm(to);
  const translated = way === "Service" || way === "forwarded port";
  const onBridge = isGuest(from) && isGuest(to);
  const passes: Outcome = `from ${sourceOf(path, situation)}`;
  const guarded = (needs: RegExp | undefined): Expectation => ({
    outcome: "dropped",
    ...(needs && { unless: needs }),
  });
  const noNftables = host.lacks === "nftables" ? /CONFIG_NF_TABLES\b/ : undefined;
  const noBridgeFamily = host.lacks === "bridge family" ? /CONFIG_NF_TABLES_BRIDGE/ : noNftables;

  // Isolation spares a router VM, and partners where the node does not route between them.
  const withRouter = betweenVms && to === ROUTER_VM;
  const partners = from !== to && from.record === "floating" && to.record === "floating";
  const spared =
    withRouter || (partners && (way === "broadcast" || settings.isolation === "strict"));
  const isolated = betweenVms && settings.isolation !== false && !spared;
  const withPrefix =
    way === "source prefix" || (way === "further address" && to.further?.kind === "prefix");
  // The bridge carries these frames itself. The node's firewall sees them only with br_netfilter.
  // Guests send all IPv6 unicast through the node.
  // The node routes a restricted VM's traffic.
  const isRestricted = hasPolicies(situation) && (isVm(from) || isVm(to));
  const staysOnBridge =
    onBridge && !isolated && !isRestricted && (family === 4 || way === "broadcast");
  const bridged = staysOnBridge && !translated;
  const filtered = !bridged || host.bridgeNetfilter === true;

  // Our guards and drops. No rule of the host overrides them.
  if (way === "unleased source" && settings.macCheck !== false) return guarded(noBridgeFamily);
  if (isRestricted && !isListed(path)) return { outcome: "dropped" };
  if (way === "broadcast" && isolated) return { outcome: "dropped" };
  // Without nftables the node's redirects reach the guests, and `status` says so.
  if (family === 6 && onBridge && noNftables) return {};
  // The manual promises direct traffic only with the bridge family, and under strict isolation only between VMs' own addresses.
  if (spared && noBridgeFamily && settings.isolation !== false) return {};
  if (spared && settings.isolation === "strict" && (translated || withPrefix)) return {};
  if (isolated && settings.isolation === "strict") return from === to ? {} : guarded(noNftables);
  if (isVm(from) && to.kind === "node" && settings.dropNodeAccess && way !== "open port")
    return guarded(noNftables);
  if (isVm(from) && to === METADATA && settings.blockMetadata && way === "direct")
    return guarded(noNftables);
  if (isGuest(from) && to === settings.dropTo) return { outcome: "dropped" };
  if (onBridge && settings.dropInternalAccess) {
    if (way === "broadcast" || !filtered) return {};
    if (!(way === "forwarded port" && to.kind === "pod" && situation.portmapLost))
      return { outcome: "dropped" };
  }

  // The host's own rules decide before our ACCEPT.
  if (host.closesNode && to.kind === "node" && way !== "open port")
    return { outcome: "dropped", blockedBy: host.closesNode };
  if (host.operatorDrops && isGuest(from) && to === ROUTER)
    return { outcome: "dropped", blockedBy: host.operatorDrops };
  const matchesRule = from === TAP && to === PLAIN_TAP && way !== "broadcast" && !withPrefix;
  if (host.operatorDrops && matchesRule && filtered) return { outcome: "dropped" };
  // A forwarded port stays open, and so does a VM for which the operator has an ACCEPT rule.
  const isOpened =
    translated || (host.operatorDrops !== undefined && to === OTHER_VETH && way === "direct");
  if (family === 6 && situation.prefix?.isClosed && from.kind === "outside" && !isOpened)
    return { outcome: "dropped" };
  // We accept only replies from an interface that is not the primary one.
  const passesVpn = family === 6 && situation.prefix?.isClosed === true && translated;
  if (host.vpn && from === REMOTE && !passesVpn) return { outcome: "dropped" };

  if (way === "forwarded port" && to.kind === "pod" && situation.portmapLost)
    return { outcome: passes, unless: /portmap|host ports/ };
  if (from === settings.dropTo) return { outcome: protocol === "udp" ? "no reply" : "dropped" };

  // br_netfilter bridges a translated packet, and only the bridge family can let it through to a VM's port.
  if (translated && betweenVms && noBridgeFamily && (from === to || settings.isolation !== false))
    return { outcome: passes, unless: noBridgeFamily };
  // A reply that stays on the bridge is translated back only with br_netfilter.
  if (translated && staysOnBridge && passes === `from ${from.address}` && !host.bridgeNetfilter)
    return { outcome: passes, unless: /br_netfilter|bridge-nf-call-iptables/ };
  return { outcome: passes };
}

export const hasPolicies = ({ host, settings }: Situation): boolean =>
  settings.policies === true && host.lacks === undefined;

/** Whether the policies of both ends allow the path. */
function isListed({ from, to, way, protocol }: Path): boolean {
  if (way === "broadcast" || (way === "further address" && to.further?.kind === "routed"))
    return false;
  const mayLeave =
    !isVm(from) ||
    isGuest(to) ||
    [NODE_AS_GATEWAY, REMOTE].includes(to) ||
    (way === "DNS" && protocol === "udp");
  const mayArrive = !isVm(to) || from === NODE || (to !== PLAIN_TAP && from !== REMOTE);
  return mayLeave && mayArrive;
}

function sourceOf(path: Path, { host, settings, prefix }: Situation): string {
  const { from, to, way, family } = path;
  const isRouted = family === 6 && prefix?.isGlobal === true;
  const nodeTowards = (end: End): string =>
    isGuest(end) ? GATEWAY : end === REMOTE && host.vpn ? VPN_IP : NODE.address;
  const masqueraded =
    from === to ||
    (to.kind === "outside" && to !== settings.noMasqueradeTo && !isRouted) ||
    // kube-proxy masquerades senders outside the pod range, and portmap those inside it.
    (way === "Service" && !isGuest(from)) ||
    (way === "forwarded port" && to.kind === "pod" && isGuest(from));
  if (masqueraded || (from === NODE && ["direct", "further address"].includes(way)))
    return nodeTowards(to);
  return path.source ?? from.address;
}
