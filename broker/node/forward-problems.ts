// What keeps forwarding from working as intended, and only the operator can change.

import { parseIp } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { type DesiredChain, type DesiredNode, type NodeNetwork, isWildcard } from "./desired.ts";
import { readChain } from "./firewall-text.ts";
import { type NodeRules, type NodeSysctls, iptablesOf } from "./machine.ts";

export interface NodeProblem {
  readonly item: string;
  readonly error: BrokerError;
}

export function nameProblems(network: NodeNetwork): readonly NodeProblem[] {
  const { bridge, primaryNic = "", secondaryNics, exitNics = [] } = network;
  const names = new Set([bridge, primaryNic, ...secondaryNics, ...exitNics].filter(isWildcard));
  if (names.size === 0) return [];
  const error = new BrokerError(
    "invalid-config",
    `no ACCEPT rule was written for ${[...names].join(", ")}: iptables reads a final + as a wildcard`,
    { hint: "rename the interface" },
  );
  return [{ item: "iptables names", error }];
}

export function positionProblems(
  chains: readonly DesiredChain[],
  rules: NodeRules,
): readonly NodeProblem[] {
  return chains.flatMap((desired) => {
    if (desired.jump === "first") return [];
    const { blockedBy, unreachable } = readChain(rules, desired).position;
    const program = iptablesOf(desired.family);
    const problem = (message: string, hint: string) => [
      { item: `${program} FORWARD`, error: new BrokerError("invalid-config", message, { hint }) },
    ];
    if (blockedBy !== undefined)
      return problem(
        `the rule "${blockedBy}" in FORWARD stops VMs' packets: it matches every packet and precedes ${desired.chain}`,
        `if the rule is meant as a default, delete it and append it with ${program} -A`,
      );
    if (unreachable === undefined) return [];
    return problem(
      `the rule "${unreachable}" in FORWARD has no effect on VMs: it follows a rule that refuses every packet`,
      `delete the rule and insert it with ${program} -I`,
    );
  });
}

/** A reply between two ports stays on the bridge, where only br_netfilter reverses DNAT. portmap masquerades instead. */
export function dnatProblems(
  { bridge, subnets }: DesiredNode,
  rules: NodeRules,
  sysctls: NodeSysctls,
): readonly NodeProblem[] {
  if (sysctls.read("net/bridge/bridge-nf-call-iptables") === "1") return [];
  const affects = (line: string): boolean => {
    const target = parseIp(/ -j DNAT --to-destination ([\d.]+)/.exec(line)?.[1] ?? "");
    if (target === undefined || /^-A (CNI-DN-|OUTPUT )/.test(line)) return false;
    // The recipe of docs/packets.md masquerades too.
    const masquerade = ` -d ${target}/32 -m conntrack --ctstate DNAT -j MASQUERADE`;
    if (rules.tables.nat.some((other) => other.endsWith(masquerade))) return false;
    const inputLink = /(?<!!) (?:-i |iifname ")([^\s"]+)/.exec(line)?.[1] ?? bridge.name;
    return inputLink === bridge.name && subnets.some((subnet) => containsIp(subnet, target));
  };
  if (!rules.tables.nat.some(affects)) return [];
  const error = new BrokerError(
    "invalid-config",
    `VMs on ${bridge.name} may not reach each other through a Service or forwarded port: iptables has DNAT rules to them, and br_netfilter is off`,
    { hint: "modprobe br_netfilter && sysctl -w net.bridge.bridge-nf-call-iptables=1" },
  );
  return [{ item: "br_netfilter", error }];
}
