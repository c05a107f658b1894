// The IPv6 twins of a cluster whose nodes share one prefix.

import { type Ip, parseIp } from "#core/address/address.ts";
import { containsIp } from "#core/address/prefix.ts";
import { type Twins, twinOf } from "#core/address/twin.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { clusterPrefixOf } from "#cluster/ipv6-prefix.ts";
import { readClusterConfig, valueIn } from "#cluster/records.ts";

export async function readClusterTwins({ store, keys }: CentralStore): Promise<Twins | undefined> {
  const [entry] = await store.get([keys.config]);
  const config = valueIn(entry, readClusterConfig);
  const prefix = config && clusterPrefixOf(config);
  return prefix && { prefix, ranges: config.parents };
}

/** Undefined outside the cluster's ranges. */
export function twinIn(twins: Twins | undefined, text: string): Ip | undefined {
  const ip = parseIp(text);
  const isOurs = ip !== undefined && twins?.ranges.some((range) => containsIp(range, ip));
  return isOurs === true && twins !== undefined ? twinOf(twins.prefix, ip) : undefined;
}
