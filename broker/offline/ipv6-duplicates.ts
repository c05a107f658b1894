// Refuses a prefix inside the uplink's network if another host there already has one of the node's twins.

import { ipFromNumber } from "#core/address/address.ts";
import { formatPrefix, prefixSize } from "#core/address/prefix.ts";
import { twinOf } from "#core/address/twin.ts";
import { partAfter } from "#core/address/uplink-prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { markerOf, otherHolders } from "#broker/ipv6/link-probe.ts";
import { openLinks } from "#broker/linux/links.ts";
import { openNetlink } from "#broker/linux/netlink/netlink.ts";
import { onLinkUplink } from "#broker/node/ipv6-host.ts";
import { blocksOf } from "#broker/setup/node-pool.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { ipv6PrefixOf } from "#state/pool-ipv6.ts";

/** Of a larger subnet, the broker asks for each further twin when it is leased. */
const MAX_ASKED = 1_024;

/** Throws `invalid-config`. */
export async function refuseUsedPrefix(pool: PoolFile): Promise<void> {
  const [prefix, [{ subnet }]] = [ipv6PrefixOf(pool), blocksOf(pool)];
  await using netlink = openNetlink();
  const node = { ipv6Prefix: prefix, platform: pool.platform, primaryNic: pool.primaryNIC };
  const link = onLinkUplink(node, await openLinks(netlink).observe());
  if (prefix === undefined || link === undefined) return;
  const twins = Array.from({ length: Math.min(MAX_ASKED, Number(prefixSize(subnet))) }, (_, at) =>
    twinOf(prefix, ipFromNumber(4, subnet.base + BigInt(at))),
  );
  const [found] = await otherHolders(link, prefix, [...twins, markerOf(prefix, subnet)]);
  if (found === undefined) return;
  const [ip, mac] = found;
  throw new BrokerError(
    "invalid-config",
    `the IPv6 prefix ${formatPrefix(prefix)} is in use on ${link.name}: the host ${mac} answers for ${ip}`,
    { hint: `give another part of that network, for example ${formatPrefix(partAfter(ip))}` },
  );
}
