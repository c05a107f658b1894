// The IPv6 prefix of a cluster on platform local, and whether a cloud node's own prefix fits the cluster's ranges.

import type { SubnetFault } from "#core/address/node-subnet.ts";
import { type Prefix, formatPrefix, overlaps, parsePrefix } from "#core/address/prefix.ts";
import { parseIpv6Prefix, twinCollision } from "#core/address/twin.ts";
import { BrokerError } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import type { CentralStore } from "./central-store.ts";
import { type ClusterConfig, readClusterConfig, readNode } from "./records.ts";

/** In the cluster's settings, it tells the nodes to remove their prefix. Without the key they keep it. */
export const NO_PREFIX = "none";

/** An older release's `cluster edit` can add a range that the prefix does not fit. */
export function clusterPrefixFault(config: ClusterConfig): SubnetFault | undefined {
  const { ipv6Prefix: text = NO_PREFIX, parents, platform } = config;
  if (text === NO_PREFIX) return undefined;
  const prefix = parseIpv6Prefix(text);
  const fault =
    typeof prefix === "string"
      ? { reason: prefix, hint: "give a prefix such as fd00:77::/64, or none" }
      : isCloud(platform)
        ? {
            reason: `cannot be shared by the nodes on platform ${platform}`,
            hint: "where the cloud routes one, give each node its own with --ipv6-prefix of init",
          }
        : twinCollision(prefix, parents);
  return fault && { ...fault, reason: `the IPv6 prefix ${text} ${fault.reason}` };
}

/** Undefined where the cluster has no usable one. */
export const clusterPrefixOf = (config: ClusterConfig): Prefix | undefined =>
  clusterPrefixFault(config) === undefined ? parsePrefix(config.ipv6Prefix ?? "") : undefined;

/** Throws `invalid-request`. Running pods keep their addresses of the old prefix. */
export function refuseOverlappingPrefix(before: ClusterConfig, after: ClusterConfig): void {
  const [old, next] = [clusterPrefixOf(before), clusterPrefixOf(after)];
  if (!old || !next || before.ipv6Prefix === after.ipv6Prefix || !overlaps(old, next)) return;
  throw new BrokerError(
    "invalid-request",
    `the IPv6 prefix ${after.ipv6Prefix} overlaps the present one, ${before.ipv6Prefix}: a new holder could get the address of a running one`,
    { hint: "give a prefix outside the present one" },
  );
}

/** Throws `address-unavailable` unless a node with this prefix can take any of these ranges' addresses. */
export function refuseCollision(text: string | undefined, ranges: readonly Prefix[]): void {
  const prefix = parsePrefix(text ?? "");
  const fault = prefix && twinCollision(prefix, ranges);
  if (prefix === undefined || fault === undefined) return;
  const reason = `the node's IPv6 prefix ${formatPrefix(prefix)} ${fault.reason}`;
  throw new BrokerError("address-unavailable", reason, { hint: fault.hint });
}

/** Throws like {@link refuseCollision}, before an address of any of the cluster's blocks moves to the node. */
export async function refuseCollisionOn(
  { store, keys }: CentralStore,
  node: string,
): Promise<void> {
  const [settings, entry] = await store.get([keys.config, keys.nodes(node)]);
  const [config, record] = [readClusterConfig(settings?.value ?? ""), readNode(entry?.value ?? "")];
  if ("value" in config && "value" in record)
    refuseCollision(record.value.ipv6Prefix, config.value.parents);
}
