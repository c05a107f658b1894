// The steps from what is to what should be; none when the node is ready.

import { type Mac, ipFamily } from "#core/address/address.ts";
import { BRIDGE_ALIAS, type DesiredChain, type DesiredNode, advertisementsKey } from "./desired.ts";
import {
  chainText,
  dropState,
  isIntact,
  readChain,
  removalText,
  rulesOfFamily,
} from "./firewall-text.ts";
import type { DesiredSysctl, NodeLink, NodeRules } from "./machine.ts";
import {
  type ObservedRule,
  type PolicyRule,
  describeRule,
  desiredRules,
  isOwnRule,
} from "./policy-rules.ts";
import { sourceCheckKey } from "./source-checks.ts";
import type { NodeStep } from "./step.ts";
import type { Takeover } from "./takeover.ts";

export interface ObservedNode {
  readonly links: readonly NodeLink[];
  readonly bridge: Exclude<Takeover, { kind: "foreign" }>;
  /** The MAC that a bridge had when it was taken over. */
  readonly keptMac?: Mac | undefined;
  readonly sysctl: (key: string) => string | undefined;
  /** The earlier values of settings that we changed and no longer need. */
  readonly released?: Readonly<Record<string, string>>;
  readonly policyRules?: readonly ObservedRule[];
  /** Absent when no chain is desired. */
  readonly rules?: NodeRules;
}

/**
 * In the order in which they must be made: the bridge's sysctls exist only once the bridge does, and nothing is forwarded
 * before the rules stand that drop some of it.
 */
export function diffNode(desired: DesiredNode, observed: ObservedNode): readonly NodeStep[] {
  return [
    ...bridgeSteps(desired, observed),
    ...nicSteps(desired, observed.links),
    ...ruleSteps(desired.chains, observed.rules),
    ...policySteps(desired, observed.policyRules ?? []),
    ...desired.sysctls.flatMap((sysctl) => sysctlSteps(sysctl, observed)),
    ...Object.entries(observed.released ?? {}).flatMap(([key, value]): readonly NodeStep[] => {
      const before = observed.sysctl(key);
      return before === undefined || before === value
        ? []
        : [{ step: "set-sysctl", key, value, before }];
    }),
  ];
}

/** New rules come first, so that no packet is diverted while the rules change their priority. */
function policySteps(
  { bridge, subnets }: DesiredNode,
  observed: readonly ObservedRule[],
): readonly NodeStep[] {
  const wanted = [...Map.groupBy(subnets, ({ family }) => family)].flatMap(([family, own]) => {
    const rules = observed.filter((rule) => (rule.family ?? 4) === family);
    const desired = desiredRules(bridge.name, own, rules);
    return family === 4 ? desired : desired.map((rule) => ({ ...rule, family }));
  });
  const standing = observed.filter(isOwnRule);
  const without = (rules: readonly PolicyRule[], others: readonly PolicyRule[]) => {
    const known = new Set(others.map(describeRule));
    return rules.filter((rule) => !known.has(describeRule(rule)));
  };
  return [
    ...without(wanted, standing).map((rule): NodeStep => ({ step: "add-rule", rule })),
    ...without(standing, wanted).map((rule): NodeStep => ({ step: "delete-rule", rule })),
  ];
}

type GatewayAddress = DesiredNode["gateways"][number];

function bridgeSteps(
  { bridge, gateways, bridgeSysctls }: DesiredNode,
  observed: ObservedNode,
): readonly NodeStep[] {
  const settings = bridgeSysctls.flatMap((sysctl) => sysctlSteps(sysctl, observed));
  const { name, mac, mtu } = bridge;
  const added = (wanted: DesiredNode["gateways"]) =>
    wanted.map((gateway): NodeStep => ({ step: "add-address", name, ...gateway }));
  const up: NodeStep = { step: "set-link", name, up: true };
  if (observed.bridge.kind === "absent") {
    return [
      { step: "create-bridge", name, mac, mtu, alias: BRIDGE_ALIAS },
      ...settings,
      ...added(gateways),
      up,
    ];
  }
  const { link } = observed.bridge;
  const families = new Set(gateways.map(({ ip }) => ipFamily(ip)));
  const standing = link.addresses.filter(({ ip, ours }) => ours || families.has(ipFamily(ip)));
  const isSame = (one: GatewayAddress) => (other: GatewayAddress) =>
    one.ip === other.ip && one.length === other.length;
  const missing = gateways.filter((gateway) => !standing.some(isSame(gateway)));
  const wrong = standing.filter(
    (address) =>
      (address.ours || gateways.some(({ ip }) => ip === address.ip)) &&
      !gateways.some(isSame(address)),
  );
  return [
    ...settings,
    ...forgettingSteps(link, observed),
    ...wrong.map(({ ip, length }): NodeStep => ({ step: "delete-address", name, ip, length })),
    ...added(missing),
    ...macSteps(mac, observed.bridge, observed.keptMac),
    ...(link.mtu === mtu ? [] : [{ step: "set-link", name, mtu } as const]),
    ...(link.up ? [] : [up]),
  ];
}

/**
 * Guests know their gateway by the bridge's MAC, and lose it with any other: a bridge that is taken over keeps the one it has.
 * It is set all the same, for only a MAC that was set stays when a port with a lower one joins.
 */
function macSteps(
  own: Mac,
  { kind, link }: Extract<Takeover, { link: NodeLink }>,
  kept: Mac | undefined,
): readonly NodeStep[] {
  const { name, alias, mac: found } = link;
  // A bridge whose last port left has the all-zero MAC, to which no guest can send.
  const usable = (mac: Mac): Mac => (mac === "00:00:00:00:00:00" ? own : mac);
  if (kind === "adoptable")
    return found === undefined ? [] : [{ step: "set-link", name, mac: usable(found) }];
  const mac = alias === BRIDGE_ALIAS ? own : kept && usable(kept);
  return mac === undefined || mac === found ? [] : [{ step: "set-link", name, mac }];
}

/**
 * A bridge that took router advertisements until now may have addresses and routes from a guest. IPv6 is switched off and on
 * again, which ends them all; not where somebody gave the bridge an IPv6 address, which would go too.
 */
function forgettingSteps(
  { name, addresses }: NodeLink,
  { sysctl }: ObservedNode,
): readonly NodeStep[] {
  const key = `net/ipv6/conf/${name}/disable_ipv6`;
  const took = (sysctl(advertisementsKey(name)) ?? "0") !== "0" && sysctl(key) === "0";
  const given = addresses.some(
    ({ ip, global, learned }) => ipFamily(ip) === 6 && global && learned !== true,
  );
  if (!took || given) return [];
  return [
    { step: "set-sysctl", key, value: "1", before: "0" },
    { step: "set-sysctl", key, value: "0", before: "1" },
  ];
}

/** A NIC that is missing altogether shows in its sysctl, which cannot be set. */
function nicSteps({ bareNics }: DesiredNode, links: readonly NodeLink[]): readonly NodeStep[] {
  return links
    .filter((link) => bareNics.includes(link.name))
    .flatMap(({ name, up, addresses }): readonly NodeStep[] => [
      ...(up ? [] : [{ step: "set-link", name, up: true } as const]),
      ...addresses
        .filter((address) => ipFamily(address.ip) === 4)
        .map(({ ip, length }): NodeStep => ({ step: "delete-address", name, ip, length })),
    ]);
}

/** There wherever the kernel has IPv6. */
const IPV6 = "net/ipv6/conf/default/disable_ipv6";

/**
 * A setting that this kernel or namespace does not have at all is left out unless it must be exact; so is every one of IPv6
 * where there is no IPv6.
 */
function sysctlSteps(
  { key, value, rule }: DesiredSysctl,
  observed: ObservedNode,
): readonly NodeStep[] {
  if (key.startsWith("net/ipv6/") && observed.sysctl(IPV6) === undefined) return [];
  const before = observed.sysctl(key);
  if (rule === "at-least" && (before === undefined || Number(before) >= value)) return [];
  if (rule === "exactly" && before === String(value)) return [];
  if (rule === "if-on" && before !== "1") return [];
  if (rule === "if-strict" && !isStrict(before, observed)) return [];
  return [
    { step: "set-sysctl", key, value: String(value), ...(before === undefined ? {} : { before }) },
  ];
}

/** An interface that does not exist yet will get the default. */
function isStrict(own: string | undefined, { sysctl }: ObservedNode): boolean {
  const values = [own ?? sysctl(sourceCheckKey("default")), sysctl(sourceCheckKey("all"))];
  return values.includes("1") && !values.includes("2");
}

export function ruleSteps(
  chains: readonly DesiredChain[],
  rules: NodeRules | undefined,
): readonly NodeStep[] {
  if (rules === undefined) return [];
  return chains.flatMap((desired): readonly NodeStep[] => {
    const backend = rulesOfFamily(rules, desired)?.backend;
    if (backend === undefined) return [];
    const standing = readChain(rules, desired);
    const unused = desired.rules.length === 0;
    const intact = isIntact(desired, standing);
    const text = (unused ? removalText : chainText)(desired, standing);
    if (unused ? text === "" : intact && standing.positioned) return [];
    const inUse =
      standing.jumps === 1 && standing.rules.length > 0 && standing.replaced.length === 0;
    const { family, table, chain } = desired;
    return [
      {
        step: "write-rules",
        change: unused ? "remove" : inUse ? "update" : "write",
        family,
        table,
        chain,
        text,
        backend,
        replaced: standing.replaced,
        drops: dropState(desired, standing),
      },
    ];
  });
}
