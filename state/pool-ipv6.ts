// The IPv6 prefix in pool.json, and whether the node can use it.

import type { SubnetFault } from "#core/address/node-subnet.ts";
import { type Prefix, formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { type Twins, twinCollision } from "#core/address/twin.ts";
import { servedBlocks } from "#core/holdings/holdings.ts";
import { capabilitiesOf } from "#core/platforms.ts";
import type { PoolFile } from "./pool-file.ts";
import { holdingsOf } from "./pool-holdings.ts";

/** Files never change, and every request asks for the prefix. */
const parsed = new WeakMap<PoolFile, Prefix | undefined>();

/** Undefined: IPv6 is off. The prefix in force is that of `served.recorded` in the broker, and of `withSettings(file, config)` elsewhere. */
export function ipv6PrefixOf(file: PoolFile): Prefix | undefined {
  if (file.ipv6Prefix === undefined) return undefined;
  if (!parsed.has(file)) parsed.set(file, parsePrefix(file.ipv6Prefix));
  return parsed.get(file);
}

export function twinsOf(file: PoolFile): Twins | undefined {
  const prefix = ipv6PrefixOf(file);
  return prefix && { prefix, ranges: servedBlocks(holdingsOf(file)).map(({ subnet }) => subnet) };
}

/** Why a node with these blocks cannot have its prefix; undefined if it can, or has none. The reason is a whole clause. */
export function ipv6Fault(
  file: Pick<PoolFile, "platform" | "subnet" | "blocks" | "ipv6Prefix">,
): SubnetFault | undefined {
  const prefix = parsePrefix(file.ipv6Prefix ?? "");
  if (prefix === undefined) return undefined;
  const ranges = [file, ...file.blocks].flatMap(({ subnet }) => parsePrefix(subnet) ?? []);
  const fault = platformFault(file.platform, prefix) ?? twinCollision(prefix, ranges);
  return fault && { ...fault, reason: `the IPv6 prefix ${formatPrefix(prefix)} ${fault.reason}` };
}

function platformFault(platform: string, prefix: Prefix): SubnetFault | undefined {
  const { routedIpv6Length: routed } = capabilitiesOf(platform);
  if (routed === undefined)
    return {
      reason: `cannot be used: platform ${platform} routes no IPv6 prefix to a node`,
      hint: "leave ipv6-prefix out",
    };
  if (prefix.length >= routed) return undefined;
  return {
    reason: `is larger than the /${routed} that platform ${platform} routes to a node`,
    hint: `give a free /112 of the node's /${routed}; the first /112 is the node's and its pods'`,
  };
}
