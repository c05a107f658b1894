// Ranges that traffic from the bridge must not reach: what holds while the rules that drop them cannot be written.

import { formatPrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { FORWARDING_KEY, type NodeNetwork, forwardingKey, internalRanges } from "./desired.ts";
import type { NodeSysctls } from "./machine.ts";
import type { NodeStep } from "./step.ts";

/** Of a step that writes rules: whether they drop ranges, and whether earlier ones do so until then. */
export const dropsOf = (step: NodeStep): "none" | "standing" | "missing" =>
  step.step === "write-rules" ? step.drops : "none";

export const opensForwarding = (step: NodeStep, bridge: string): boolean =>
  step.step === "set-sysctl" && [FORWARDING_KEY, forwardingKey(bridge)].includes(step.key);

/** By the kernel's own switch, which works where iptables do not. */
export function closeForwarding(bridge: string, sysctls: NodeSysctls) {
  const key = forwardingKey(bridge);
  const before = sysctls.read(key);
  const known = before === undefined ? {} : { before };
  return { step: "set-sysctl", key, value: "0", ...known } as const satisfies NodeStep;
}

export const closedForwarding = (bridge: string): BrokerError =>
  new BrokerError(
    "system-failure",
    `nothing is forwarded from ${bridge}: the rules that drop ranges cannot be written`,
    { hint: "repair iptables; the broker tries again every ten seconds" },
  );

/** Names the ranges that nothing of ours drops; `undefined` when there is none. */
export function undroppedRanges(network: NodeNetwork): BrokerError | undefined {
  const { bridge, subnet, manageIptables, ipv6Prefix } = network;
  const ranges = [...network.dropCidrs, ...internalRanges(network)].filter(
    ({ family }) =>
      subnet.family === 6 || ((family === 4 || ipv6Prefix !== undefined) && !manageIptables),
  );
  if (ranges.length === 0) return undefined;
  return new BrokerError(
    "invalid-config",
    `traffic from ${bridge} to ${ranges.map(formatPrefix).join(", ")} is not dropped: the broker makes no iptables rules here`,
    {
      hint: "adopt with --manage-iptables and start without --skip-iptables, or drop the traffic with your own rules",
    },
  );
}
