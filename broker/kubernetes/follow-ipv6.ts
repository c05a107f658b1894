// Task: keeps pool.json's IPv6 prefix equal to the Node's IPv6 podCIDR. Kubernetes gives a deleted Node's range to another Node.

import type { KubernetesNode } from "#api/kubernetes-nodes.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { parseIpv6Prefix } from "#core/address/twin.ts";
import { BrokerError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";

export interface Ipv6Options {
  /** The setting `kubernetes-ipv6`. */
  readonly setting: boolean | undefined;
  /** The prefix in pool.json. */
  readonly recorded: () => string | undefined;
  /** Resolves when the node is set up for the prefix. */
  readonly record: (prefix: string | undefined) => Promise<unknown>;
}

export interface NodeFacts {
  /** Undefined while the Node is unknown, or does not have the pool's subnet. */
  readonly own: () => KubernetesNode | undefined;
  /** Whether IPv6 is on without the setting. An upgrade must not change the addresses that a node's pods get. */
  readonly isOnByDefault: boolean;
  readonly health: Pick<Health, "warn" | "clear">;
}

export function followIpv6(
  { setting, recorded, record }: Ipv6Options,
  { own, isOnByDefault, health }: NodeFacts,
): Keeper & { readonly isOn: boolean } {
  const isOn = setting ?? (isOnByDefault || recorded() !== undefined);
  health.warn("kubernetes-ipv6", () => {
    const range = setting === undefined && !isOn ? own()?.ipv6PodCidr : undefined;
    return range && problemOf("kubernetes-ipv6/off", { range: formatPrefix(range) });
  });
  const keeper = createKeeper({
    name: "kubernetes ipv6",
    async look() {
      const node = own();
      if (node === undefined) return;
      const range = isOn ? node.ipv6PodCidr && formatPrefix(node.ipv6PodCidr) : undefined;
      const parsed = range === undefined ? undefined : parseIpv6Prefix(range);
      const wanted = typeof parsed === "string" ? undefined : range;
      if (wanted !== recorded()) await record(wanted);
      if (typeof parsed === "string")
        throw new BrokerError("invalid-config", `the Node's podCIDR ${range} ${parsed}`, {
          hint: "change --cluster-cidr of kube-controller-manager, or set kubernetes-ipv6 to false",
        });
    },
    trouble: ({ message, hint }) =>
      health.warn("ipv6-podcidr", problemOf("ipv6-podcidr", { why: message, hint })),
    recovered: () => health.clear("ipv6-podcidr"),
  });
  return { ...keeper, isOn };
}
