// Finds the DNS servers that DHCP gives to VMs and that VMs cannot use.

import { Resolver } from "node:dns/promises";
import { describeDrop, dnsQuery } from "#broker/firewall/paths.ts";
import { lookUpRoute } from "#broker/linux/host-settings.ts";
import { blockedForAll } from "#broker/linux/packet-filters.ts";
import { readHostResolvers } from "#broker/setup/host-resolvers.ts";
import type { Ip } from "#core/address/address.ts";
import { HOST_RESOLVERS, parseIpv4 } from "#core/dhcp-values.ts";
import { hasCode } from "#core/errors.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";

/** For the first of two tries. The second waits twice as long. */
const QUERY_LIMIT_MS = 400;
/** These come from a server that works. */
const ANSWERS = ["ENOTFOUND", "ENODATA"];

export interface DnsNetwork {
  readonly bridge: string;
  readonly gateway: Ip;
  readonly guests: readonly [Ip, ...Ip[]];
  /** With --drop-node-access, the values of --allow-node-port. */
  readonly nodePorts: readonly string[] | undefined;
}

/** `setting` holds addresses, and perhaps the word `host`. */
export function unusableDns(
  setting: readonly string[],
  network: DnsNetwork,
): Promise<(Report | undefined)[]> {
  const servers = setting.flatMap((word) =>
    word === HOST_RESOLVERS ? readHostResolvers() : (parseIpv4(word) ?? []),
  );
  return Promise.all(
    [...new Set(servers)].map(async (server) => {
      const cause = await obstacle(server, network);
      return cause === undefined ? undefined : problemOf("guest dns", { server, cause });
    }),
  );
}

async function obstacle(
  server: Ip,
  { bridge, gateway, guests, nodePorts }: DnsNetwork,
): Promise<string | undefined> {
  if (/^(127|0)\./.test(server)) return "in a VM, that address is the VM itself";
  const { exit, text } = await lookUpRoute({ from: guests[0], to: server, entry: bridge });
  if (exit === undefined) return `the node has no route to it (${text})`;
  const isOpen = (listed: string): boolean => {
    const [, first, last = first] = /^udp\/(\d+)(?:-(\d+))?$/.exec(listed) ?? [];
    return Number(first) <= 53 && Number(last) >= 53;
  };
  if (exit === "" && nodePorts?.some(isOpen) === false)
    return "drop-node-access closes it; add udp/53 to allow-node-port";
  const [blocked] = await blockedForAll(
    guests.map((guest) => [dnsQuery(bridge, guest, server, exit)]),
  ).catch(() => []);
  if (blocked !== undefined) return `queries are dropped at ${describeDrop(blocked.drop)}`;
  // The gateway's address is translated and admitted as a VM's is.
  const resolver = new Resolver({ timeout: QUERY_LIMIT_MS, tries: 2 });
  resolver.setLocalAddress(gateway);
  resolver.setServers([server]);
  try {
    await resolver.resolve4("cocoon-net.invalid");
    return undefined;
  } catch (thrown) {
    if (ANSWERS.some((code) => hasCode(thrown, code))) return undefined;
    if (hasCode(thrown, "ECONNREFUSED")) return "nothing listens on its port 53";
    if (hasCode(thrown, "EREFUSED")) return `it refuses queries from ${gateway}`;
    return hasCode(thrown, "ESERVFAIL")
      ? "it answers SERVFAIL"
      : `it does not answer queries from ${gateway}`;
  }
}
