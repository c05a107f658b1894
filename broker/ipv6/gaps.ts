// The limits of IPv4 that guests or outside hosts can pass over IPv6, each with the command that closes it.

import { type Ip, ipFamily } from "#core/address/address.ts";
import { type Prefix, containsPrefix, formatPrefix } from "#core/address/prefix.ts";
import { isPrivate } from "#core/address/twin.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Drop } from "#broker/firewall/find-drop.ts";
import { describeDrop } from "#broker/firewall/paths.ts";
import {
  type Direction,
  type Firewalls,
  type GuestNetwork,
  acceptsInbound,
  ipv4OnlyRules,
  refusesInbound,
} from "./ipv4-only-rules.ts";

const MAX_RULE_REPORTS = 8;
const TRAFFIC = {
  out: "Connections of VMs and pods",
  in: "Connections to VMs and pods",
  node: "Connections to the node",
} as const satisfies Record<Direction, string>;

export interface GapNode extends GuestNetwork {
  /** The command that changes pool.json. */
  readonly setUp: "adopt" | "init";
  readonly isCloud: boolean;
  readonly clusterCidrs: readonly Prefix[];
  readonly dropCidrs: readonly Prefix[];
  /** A setting overrides the ranges of pool.json. */
  readonly isDropCidrGiven: boolean;
  /** The metadata addresses that VMs must not reach. */
  readonly metadata: readonly Ip[];
  /** The settings `ipv6-masquerade`, `ipv6-drop-inbound` and `ipv6-allow-gap`. Undefined: not set. */
  readonly masquerades: boolean | undefined;
  readonly dropsInbound: boolean | undefined;
  readonly allowed: readonly string[];
}

export interface GapHost {
  readonly firewalls: Firewalls;
  /** The host's router, if it has an address of the prefix. Only a command refuses such a prefix. */
  readonly router: Ip | undefined;
  /** Whether guests' packets leave the node with their private source address. */
  readonly lacksNat: () => Promise<boolean>;
  /** Adds the rule's text where only its handle is known. */
  readonly worded: (drop: Drop) => Promise<Drop>;
}

export async function findGaps(node: GapNode, host: GapHost): Promise<readonly Report[]> {
  const counts = (gap: string): boolean => !node.allowed.includes(gap);
  const prefix = formatPrefix(node.prefix);
  const dropsAll = node.manageIptables && dropsEverything(node, 6);
  const isRouted = !isPrivate(node.prefix) || node.masquerades === false;
  const isExposed = isRouted && !(node.manageIptables && node.dropsInbound === true);
  const inbound = isExposed && counts("inbound") ? inboundGap(node, host.firewalls) : [];
  const directions: Direction[] = dropsAll ? ["node"] : ["out", "node"];
  // The warning about all inbound connections covers those of single rules.
  if (isExposed && inbound.length === 0) directions.push("in");
  return [
    ...(host.router ? [problemOf("ipv6 gaps/router", { prefix, router: host.router })] : []),
    ...inbound,
    ...(isRouted && !isExposed && counts("inbound") && acceptsInbound(node, host.firewalls)
      ? [
          problemOf("ipv6 gaps/inbound-accepted", {
            gap: "inbound",
            prefix,
            cause: "a rule in FORWARD of ip6tables accepts them before ipv6-drop-inbound applies",
          }),
        ]
      : []),
    ...(counts("drop-cidr") && !dropsAll ? dropCidrGap(node) : []),
    ...(counts("metadata") && !dropsAll ? metadataGap(node) : []),
    ...(counts("rules") ? await ruleGaps(node, host, directions) : []),
    ...(counts("nat") ? await natGap(node, host) : []),
  ];
}

const dropsEverything = ({ dropCidrs }: GapNode, version: 4 | 6): boolean =>
  dropCidrs.some(({ family, length }) => family === version && length === 0);

function inboundGap(node: GapNode, firewalls: Firewalls): readonly Report[] {
  const { bridge, setUp, dropsInbound, manageIptables } = node;
  if (dropsInbound === false || refusesInbound(node, firewalls)) return [];
  const facts = { gap: "inbound", prefix: formatPrefix(node.prefix), bridge, setUp };
  if (manageIptables) {
    const cause = "the broker accepts its traffic even where the policy of FORWARD is DROP";
    return [problemOf("ipv6 gaps/inbound", { ...facts, cause })];
  }
  const cause =
    dropsInbound === true
      ? "ipv6-drop-inbound has no effect where the broker makes no iptables rules"
      : "no rule of the host refuses such connections";
  return [problemOf("ipv6 gaps/inbound-unmanaged", { ...facts, cause })];
}

/** The twins of guests are dropped with their IPv4 addresses. Only the operator knows other hosts' IPv6 addresses. */
function dropCidrGap(node: GapNode): readonly Report[] {
  const { dropCidrs, subnets, clusterCidrs, setUp } = node;
  const guests = [...subnets, ...clusterCidrs];
  const open = dropCidrs.filter(
    (range) => range.family === 4 && !guests.some((own) => containsPrefix(own, range)),
  );
  const isAll = dropsEverything(node, 4);
  const hasIpv6 = dropCidrs.some(({ family }) => family === 6);
  if (!node.manageIptables || open.length === 0 || (hasIpv6 && !isAll)) return [];
  const all = dropCidrs.map(formatPrefix).join();
  const facts = { gap: "drop-cidr", ranges: open.map(formatPrefix), all, setUp };
  const needed = isAll ? "::/0" : "their IPv6 ranges";
  return node.isDropCidrGiven
    ? [problemOf("ipv6 gaps/drop-setting", { ...facts, needed })]
    : [problemOf(isAll ? "ipv6 gaps/drop-all" : "ipv6 gaps/drop-cidr", facts)];
}

const metadataGap = ({ metadata }: GapNode): readonly Report[] =>
  metadata.length === 0 || metadata.some((ip) => ipFamily(ip) === 6)
    ? []
    : [problemOf("ipv6 gaps/metadata", { gap: "metadata", addresses: metadata })];

async function ruleGaps(
  node: GapNode,
  host: GapHost,
  directions: readonly Direction[],
): Promise<readonly Report[]> {
  const reports: Report[] = [];
  const found = ipv4OnlyRules(node, host.firewalls, directions).take(MAX_RULE_REPORTS);
  for (const { drop, direction, match, namesHosts } of found)
    reports.push(
      problemOf(namesHosts ? "ipv6 gaps/rule-for-hosts" : "ipv6 gaps/rule", {
        gap: "rules",
        traffic: TRAFFIC[direction],
        rule: describeDrop(await host.worded(drop)),
        program: drop.table.program === "iptables-legacy" ? "ip6tables-legacy" : "ip6tables-nft",
        match,
      }),
    );
  return reports;
}

/** A cloud routes its private prefixes. */
async function natGap(node: GapNode, host: GapHost): Promise<readonly Report[]> {
  const { prefix, manageIptables, isCloud, masquerades } = node;
  const needsNat = isPrivate(prefix) && !manageIptables && !isCloud && masquerades !== false;
  return needsNat && (await host.lacksNat())
    ? [problemOf("ipv6 gaps/nat", { gap: "nat", prefix: formatPrefix(prefix) })]
    : [];
}
