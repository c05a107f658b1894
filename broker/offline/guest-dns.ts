// Tests whether VMs can use the DNS servers that DHCP gives them.

import { Resolver } from "node:dns/promises";
import type { ApiClient } from "#api/client.ts";
import { describeDrop, dnsQuery } from "#broker/firewall/paths.ts";
import { type Route, lookUpRoute } from "#broker/linux/host-settings.ts";
import { blockedForAll } from "#broker/linux/packet-filters.ts";
import { readHostResolvers } from "#broker/setup/host-resolvers.ts";
import type { Ip } from "#core/address/address.ts";
import { HOST_RESOLVERS, parseIpv4 } from "#core/dhcp-values.ts";
import { hasCode } from "#core/errors.ts";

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

/** The IPv4 servers that the running broker gives to VMs. */
export async function guestDnsServers(client: Pick<ApiClient, "settings">): Promise<readonly Ip[]> {
  const words = (await client.settings()).find(({ key }) => key === "dns")?.value.split(" ") ?? [];
  const servers = words.flatMap((word) =>
    word === HOST_RESOLVERS ? readHostResolvers() : (parseIpv4(word) ?? []),
  );
  return [...new Set(servers)];
}

export interface DnsResult {
  readonly server: Ip;
  /** `error`: it answers with one. `setting`: no network could make it work. */
  readonly outcome: "works" | "error" | "silent" | "dropped" | "unrouted" | "setting";
  readonly cause?: string;
  readonly route?: Route;
  readonly isBeyondRouter?: boolean;
}

export async function testDnsServer(
  server: Ip,
  { bridge, gateway, guests, nodePorts }: DnsNetwork,
): Promise<DnsResult> {
  if (/^(127|0)\./.test(server))
    return { server, outcome: "setting", cause: "in a VM, that address is the VM itself" };
  const route = await lookUpRoute({ from: guests[0], to: server, entry: bridge });
  const { exit, text } = route;
  if (exit === undefined)
    return { server, outcome: "unrouted", cause: `the node has no route to it (${text})` };
  const known = { server, route, isBeyondRouter: text.includes(" via ") };
  const isOpen = (listed: string): boolean => {
    const [, first, last = first] = /^udp\/(\d+)(?:-(\d+))?$/.exec(listed) ?? [];
    return Number(first) <= 53 && Number(last) >= 53;
  };
  if (exit === "" && nodePorts?.some(isOpen) === false)
    return {
      ...known,
      outcome: "setting",
      cause: "drop-node-access closes it; add udp/53 to allow-node-port",
    };
  const [blocked] = await blockedForAll(
    guests.map((guest) => [dnsQuery(bridge, guest, server, exit)]),
  ).catch(() => []);
  if (blocked !== undefined)
    return {
      ...known,
      outcome: "dropped",
      cause: `queries are dropped at ${describeDrop(blocked.drop)}`,
    };
  // The gateway's address is translated and admitted as a VM's is.
  return { ...known, ...(await query(server, gateway)) };
}

export const answersNode = async (server: Ip): Promise<boolean> =>
  (await query(server, undefined)).outcome !== "silent";

async function query(
  server: Ip,
  from: Ip | undefined,
): Promise<Pick<DnsResult, "outcome" | "cause">> {
  const resolver = new Resolver({ timeout: QUERY_LIMIT_MS, tries: 2 });
  if (from !== undefined) resolver.setLocalAddress(from);
  resolver.setServers([server]);
  try {
    await resolver.resolve4("cocoon-net.invalid");
    return { outcome: "works" };
  } catch (thrown) {
    if (ANSWERS.some((code) => hasCode(thrown, code))) return { outcome: "works" };
    if (hasCode(thrown, "EREFUSED"))
      return { outcome: "error", cause: `it refuses queries from ${from}` };
    if (hasCode(thrown, "ESERVFAIL")) return { outcome: "error", cause: "it answers SERVFAIL" };
    // A router that rejects the query gives the same error as a closed port.
    const cause = hasCode(thrown, "ECONNREFUSED")
      ? "nothing listens on its port 53"
      : `it does not answer queries from ${from}`;
    return { outcome: "silent", cause };
  }
}
