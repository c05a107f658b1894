// The IPv6 addresses among the DNS servers that guests receive.

import { type Ip, ipFamily, parseIp } from "#core/address/address.ts";
import { HOST_RESOLVERS } from "#core/dhcp-values.ts";
import { readHostResolvers } from "./host-resolvers.ts";
import type { Served } from "./served.ts";

export function ipv6Resolvers({ recorded }: Pick<Served, "recorded">): readonly Ip[] {
  const servers = recorded.dnsServers.flatMap((text) =>
    text === HOST_RESOLVERS ? readHostResolvers("", 6) : (parseIp(text) ?? []),
  );
  return [...new Set(servers.filter((ip) => ipFamily(ip) === 6))];
}
