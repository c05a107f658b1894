// For doctor: the host settings that cut off every guest, the way out, and the DNS servers that guests cannot use.

import type { ApiClient } from "#api/client.ts";
import { OUTSIDE, forwardedPaths } from "#broker/firewall/paths.ts";
import {
  arpOff,
  closedQueue,
  conntrackFull,
  forwardingOff,
  lookUpRoute,
  spanningTree,
  untracked,
} from "#broker/linux/host-settings.ts";
import { readLinks } from "#broker/linux/link-facts.ts";
import { ipFamily } from "#core/address/address.ts";
import { type Finding, asFinding, findingOf, ok, skipped } from "#core/problems/finding.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { type FirewallDrop, sampleGuests, withExits } from "./firewall-drops.ts";
import { type DnsResult, guestDnsServers, testDnsServer } from "./guest-dns.ts";
import { hasSourceNat } from "./source-nat.ts";
import { checkWayOut } from "./way-out.ts";

/** Call it while the broker runs: before that, the host is not set up. */
export async function checkHostSettings(
  pool: PoolFile,
  client: ApiClient,
  drops: readonly FirewallDrop[],
): Promise<readonly Finding[]> {
  if (ipFamily(pool.gateway) !== 4) return [];
  const { bridge } = await client.status();
  const links = await readLinks().catch(() => []);
  const link = links.find(({ ifname }) => ifname === bridge);
  if (link === undefined) return [skipped("host settings", `ip cannot read ${bridge}`)];
  const guests = sampleGuests(pool);
  const node = await withExits(bridge, {
    guest: guests[0],
    primaryNic: pool.primaryNIC,
    secondaryNics: pool.secondaryNICs,
  });
  const uplinks = new Set(
    [...(node.exitNics ?? []), node.primaryNic, ...node.secondaryNics].filter(
      (name) => name !== "",
    ),
  );
  const routes = await Promise.all(
    guests.map((from) => lookUpRoute({ from, to: OUTSIDE, entry: bridge })),
  );
  // A routing rule may confine one of the guests.
  const route = routes.reduce((found, next) =>
    found.exit === undefined && next.exit !== undefined ? next : found,
  );
  const ways = guests.map((guest) =>
    forwardedPaths(bridge, { ...node, guest }).filter(({ kind }) => kind === "outbound"),
  );
  const settings = new Map((await client.settings()).map(({ key, value }) => [key, value]));
  const listed = (key: string) => settings.get(key)?.split(" ") ?? [];
  const usesNat = await hasSourceNat(pool.gateway).catch(() => false);
  const faults = [
    ...[...uplinks].map(forwardingOff),
    arpOff(link),
    spanningTree(link),
    conntrackFull(),
    ...(await Promise.all([bridge, ...uplinks].map(closedQueue))),
    usesNat ? await untracked(...ways) : undefined,
  ].filter((fault) => fault !== undefined);
  const nodePorts =
    settings.get("drop-node-access") === "true" ? listed("allow-node-port") : undefined;
  const network = { bridge, gateway: pool.gateway, guests, nodePorts };
  const dns = await Promise.all(
    (await guestDnsServers(client)).map((server) => testDnsServer(server, network)),
  );
  const isExplained = faults.length > 0 || drops.some(({ isTotal }) => isTotal);
  const wayOut = await checkWayOut({ pool, links, route, usesNat, dns, isExplained });
  const isSetting = wayOut.check === "host settings";
  return [
    ...faults.map((fault) => asFinding("host settings", fault)),
    ...(faults.length > 0 || isSetting ? [] : [ok("host settings", "none cuts VMs off")]),
    wayOut,
    ...dnsFindings(dns, isExplained || wayOut.state !== "ok", drops),
  ];
}

/** A server that is out of reach for a cause that another finding names is not blamed. */
function dnsFindings(
  results: readonly DnsResult[],
  isCutOff: boolean,
  drops: readonly FirewallDrop[],
): readonly Finding[] {
  const check = "guest dns";
  const failed = results.filter(({ outcome }) => outcome !== "works");
  const isExplained = ({ outcome, route, cause = "" }: DnsResult): boolean =>
    outcome === "dropped"
      ? drops.some(({ where }) => cause.endsWith(where))
      : isCutOff && (outcome === "unrouted" || (outcome === "silent" && route?.exit !== ""));
  const own = failed.filter((one) => !isExplained(one));
  if (own.length > 0)
    return own.map(({ server, cause = "" }) => findingOf(check, { server, cause }));
  if (failed.length > 0) return [skipped(check, "the fault above keeps VMs from their servers")];
  return [
    results.length === 0
      ? skipped(check, "VMs get no IPv4 server")
      : ok(check, "the servers that VMs get can be used"),
  ];
}
