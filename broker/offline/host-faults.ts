// For doctor: the host settings that cut off every guest, and the DNS servers that guests cannot use.

import type { ApiClient } from "#api/client.ts";
import { OUTSIDE, forwardedPaths } from "#broker/firewall/paths.ts";
import {
  arpOff,
  closedQueue,
  conntrackFull,
  forwardingOff,
  lookUpRoute,
  routeFault,
  spanningTree,
  untracked,
} from "#broker/linux/host-settings.ts";
import { readLinks } from "#broker/linux/link-facts.ts";
import { ipFamily } from "#core/address/address.ts";
import { type Finding, asFinding, ok, skipped } from "#core/problems/finding.ts";
import type { Report } from "#core/problems/row.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { sampleGuests, withExits } from "./firewall-drops.ts";
import { unusableDns } from "./guest-dns.ts";
import { hasSourceNat } from "./source-nat.ts";

/** Call it while the broker runs: before that, the host is not set up. */
export async function checkHostSettings(
  pool: PoolFile,
  client: ApiClient,
): Promise<readonly Finding[]> {
  if (ipFamily(pool.gateway) !== 4) return [];
  const { bridge } = await client.status();
  const [link] = await readLinks(bridge).catch(() => []);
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
  const [unrouted] = routes.every(({ exit }) => exit === undefined) ? routes : [];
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
    // A node without a way out may be meant so.
    unrouted && { ...(await routeFault(unrouted)), severity: "warning" as const },
    usesNat ? await untracked(...ways) : undefined,
  ];
  const nodePorts =
    settings.get("drop-node-access") === "true" ? listed("allow-node-port") : undefined;
  const dns = await unusableDns(listed("dns"), {
    bridge,
    gateway: pool.gateway,
    guests,
    nodePorts,
  });
  return [
    ...findings("host settings", faults, "none cuts VMs off"),
    ...findings("guest dns", dns, "the servers that VMs get can be used"),
  ];
}

function findings(
  check: string,
  faults: readonly (Report | undefined)[],
  sound: string,
): readonly Finding[] {
  const found = faults.filter((fault) => fault !== undefined);
  return found.length === 0 ? [ok(check, sound)] : found.map((fault) => asFinding(check, fault));
}
