// Task: records the cluster's IPv6 prefix in pool.json, where it holds after a reboot while the store is down.

import { formatPrefix } from "#core/address/prefix.ts";
import { problemOf } from "#core/problems/table.ts";
import type { AddressOwner } from "#broker/addresses/owner.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";
import { clusterPrefixFault, clusterPrefixOf } from "#cluster/ipv6-prefix.ts";
import type { ClusterConfig } from "#cluster/records.ts";
import type { PoolFile } from "#state/pool-file.ts";

const LABEL = "cluster ipv6";

export interface ClusterPrefixOptions {
  readonly owner: Pick<AddressOwner, "read" | "changeFile">;
  /** The prefix that the node serves. */
  readonly inForce: () => string | undefined;
  /** Throws if this host cannot have the prefix of `next`. */
  readonly check: (next: PoolFile, before: string | undefined) => void;
  readonly health: Pick<Health, "warn" | "clear">;
}

export interface ClusterPrefix extends Keeper {
  readonly take: (config: ClusterConfig) => void;
}

export function followClusterPrefix(options: ClusterPrefixOptions): ClusterPrefix {
  const { owner, health } = options;
  let config: ClusterConfig | undefined;

  async function look(): Promise<void> {
    if (config === undefined) return;
    const [prefix, fault] = [clusterPrefixOf(config), clusterPrefixFault(config)];
    const ipv6Prefix = prefix && formatPrefix(prefix);
    const file = config.ipv6Prefix === undefined ? undefined : await owner.read();
    if (file !== undefined && file.ipv6Prefix !== ipv6Prefix) {
      options.check({ ...file, ipv6Prefix }, file.ipv6Prefix);
      await owner.changeFile((found) => ({ ...found, ipv6Prefix }));
    }
    health.warn(LABEL, () => {
      const own = options.inForce();
      if (fault !== undefined)
        return problemOf("cluster ipv6/refused", { why: fault.reason, hint: fault.hint });
      if (own === ipv6Prefix) return undefined;
      const cluster = ipv6Prefix ?? "none";
      return problemOf("cluster ipv6/differs", { own: own ?? "none", cluster });
    });
  }

  const keeper = createKeeper({
    name: "cluster prefix",
    look,
    trouble: ({ message: why, hint }) =>
      health.warn(LABEL, problemOf("cluster ipv6/refused", { why, hint })),
  });
  return {
    ...keeper,
    take(next) {
      const isNew = next !== config;
      config = next;
      if (isNew) keeper.touch();
    },
  };
}
