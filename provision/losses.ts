// What of a new pool the users of a node would lose by: nobody should bring it about without meaning to.

import type { Ip } from "#core/address/address.ts";
import { containsIp, guestAddresses, parsePrefix } from "#core/address/prefix.ts";
import { type PoolFile, listedAddresses } from "#state/pool-file.ts";

/** Clauses for people; none for a node without a pool, and where nothing is lost. With `leased`, losing a free address does not count. */
export function lossesOf(
  before: PoolFile | undefined,
  after: PoolFile,
  leased?: ReadonlySet<Ip>,
): readonly string[] {
  if (before === undefined) return [];
  const losses: string[] = [];
  const gone = goneAddresses(before, after);
  if (gone > 0) {
    const used = leased && goneInUse(before, after, leased);
    if (used === undefined) losses.push(`the pool loses ${gone} addresses`);
    else if (used.length > 0)
      losses.push(
        `the pool loses ${gone} addresses, ${used.length} of them in use (first: ${used[0]})`,
      );
  }
  for (const name of ["nodeName", "gateway", "ipv6Prefix"] as const)
    if (before[name] && before[name] !== after[name])
      losses.push(`${name} changes from ${before[name]} to ${after[name] ?? "none"}`);
  return losses;
}

function goneAddresses(before: PoolFile, after: PoolFile): number {
  const [old, now] = [listedAddresses(before), listedAddresses(after)];
  if (now === undefined) return 0;
  if (old !== undefined) return new Set(old).difference(new Set(now)).size;
  const subnet = parsePrefix(before.subnet);
  return subnet === undefined ? 0 : guestAddresses(subnet) - now.length;
}

function goneInUse(before: PoolFile, after: PoolFile, leased: ReadonlySet<Ip>): readonly Ip[] {
  const [old, subnet] = [listedAddresses(before), parsePrefix(before.subnet)];
  const outside = leased.difference(new Set(listedAddresses(after)));
  return (
    old?.filter((ip) => outside.has(ip)) ??
    [...outside].filter((ip) => subnet !== undefined && containsIp(subnet, ip))
  );
}
