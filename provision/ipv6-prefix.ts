// Checks the IPv6 prefix that init or adopt is about to record.

import { existsSync, readFileSync } from "node:fs";
import { type Ip, ipFromNumber } from "#core/address/address.ts";
import { formatPrefix, overlaps, parsePrefix } from "#core/address/prefix.ts";
import { clashes, freePart, isOnLink } from "#core/address/uplink-prefix.ts";
import { isCloud } from "#core/platforms.ts";
import { routerIn } from "#state/ipv6-routes.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { ipv6Fault } from "#state/pool-ipv6.ts";
import { refuse } from "./node-subnet.ts";

const ADDRESS_TABLE = "/proc/net/if_inet6";
const DISABLED = "/proc/sys/net/ipv6/conf/all/disable_ipv6";

/** Throws `invalid-config`. `before` is the prefix that pool.json has now. */
export function refuseIpv6Prefix(
  pool: Parameters<typeof ipv6Fault>[0] & Partial<Pick<PoolFile, "primaryNIC">>,
  before: PoolFile["ipv6Prefix"],
  bridge: string,
): void {
  const prefix = parsePrefix(pool.ipv6Prefix ?? "");
  if (prefix === undefined) return;
  const fault = ipv6Fault(pool);
  if (fault !== undefined) throw refuse(fault.reason, fault.hint);
  const named = `the IPv6 prefix ${formatPrefix(prefix)}`;
  const old = before === pool.ipv6Prefix ? undefined : parsePrefix(before ?? "");
  if (old !== undefined && overlaps(old, prefix))
    throw refuse(
      `${named} overlaps the present one, ${before}: a new holder could get the address of a running one`,
      "give a prefix outside the present one",
    );
  for (const address of hostAddresses()) {
    const { nic, ip, length } = address;
    const isUplink = isCloud(pool.platform) || nic === pool.primaryNIC;
    if (nic === bridge || !clashes(prefix, address, isUplink)) continue;
    throw refuse(
      `${named} overlaps ${ip}/${length}, which is in use on ${nic}`,
      nic === pool.primaryNIC && !isCloud(pool.platform)
        ? `give a free part of that network, for example ${formatPrefix(freePart(ip))}, or a private prefix such as fd00:77::/64`
        : "give a prefix that no interface of this machine is in, for example a private one such as fd00:77::/64",
    );
  }
  const router = routerIn(prefix);
  if (router !== undefined)
    throw refuse(
      `${named} contains ${router}, this machine's router`,
      `give a free part of that network, for example ${formatPrefix(freePart(router))}`,
    );
}

/** Not refused, because a rented server has no other addresses. */
export function enclosingIpv6Network({
  ipv6Prefix = "",
  platform,
  primaryNIC,
}: PoolFile): readonly string[] {
  const prefix = parsePrefix(ipv6Prefix);
  if (prefix === undefined || isCloud(platform)) return [];
  const own = hostAddresses().find((one) => one.nic === primaryNIC && isOnLink(prefix, one));
  return own === undefined
    ? []
    : [
        `${ipv6Prefix} is inside the network of ${own.ip}/${own.length} on ${primaryNIC}, so the node answers for its guests there. Make sure that no other host uses these addresses`,
      ];
}

/** Unlike `os.networkInterfaces`, the table includes links that are down. */
function hostAddresses(): readonly { nic: string; ip: Ip; length: number }[] {
  if (!existsSync(ADDRESS_TABLE))
    throw refuse(
      `this kernel has no IPv6: ${ADDRESS_TABLE} is missing`,
      "remove ipv6.disable=1 from the kernel's command line and reboot, or give --ipv6-prefix none",
    );
  if (readFileSync(DISABLED, "utf8").trim() !== "0")
    throw refuse(
      "IPv6 is disabled on this host",
      "run sysctl -w net.ipv6.conf.all.disable_ipv6=0, or give --ipv6-prefix none",
    );
  const table = readFileSync(ADDRESS_TABLE, "utf8");
  return [...table.matchAll(/^(\w{32}) \w+ (\w+) \w+ \w+ +(\S+)$/gm)].map(
    ([, digits, length = "", nic = ""]) => ({
      nic,
      ip: ipFromNumber(6, BigInt(`0x${digits}`)),
      length: Number.parseInt(length, 16),
    }),
  );
}
