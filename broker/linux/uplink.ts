// Asks whether the way out of the node works: its link, its router, and the network behind the router.

import { type Ip, type Mac, parseIp, parseMac } from "#core/address/address.ts";
import { parseIpv4 } from "#core/dhcp-values.ts";
import type { Report } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Millis } from "#core/time.ts";
import { DEFAULT_TTL } from "#broker/peers/route-probes.ts";
import type { Route } from "./host-settings.ts";
import { answersPing, sendEchoes } from "./icmp-echo.ts";
import { type LinkFacts, linesFrom } from "./link-facts.ts";
import { linkState, stalled } from "./link-faults.ts";
import { scanArp } from "#broker/linux/packets/arp-scan.ts";

const ARP_ATTEMPTS = 3;
const ARP_PATIENCE: Millis = 400;
/** An error from any of the next few routers shows that the first one forwards. */
const TTLS = [2, 3, 4, DEFAULT_TTL, DEFAULT_TTL];

/** The next hop of an IPv4 route. Undefined on a link without ARP, such as a tunnel. */
export const routerOf = ({ flags }: LinkFacts, { text }: Route): Ip | undefined =>
  flags.includes("NOARP") ? undefined : parseIpv4(/ via (\S+)/.exec(text)?.[1] ?? "");

/** The MAC that answers ARP for the address. The kernel's entry can be minutes old. Throws without CAP_NET_RAW. */
export async function askNeighbour(link: LinkFacts, ip: Ip): Promise<Mac | undefined> {
  const [route = ""] = await linesFrom("ip", "route", "get", ip, "oif", link.ifname);
  const [own, mac] = [parseIp(/ src (\S+)/.exec(route)?.[1] ?? ""), parseMac(link.address ?? "")];
  if (own === undefined || mac === undefined) return undefined;
  let found: Mac | undefined;
  await scanArp({
    link: link.ifindex,
    attempts: ARP_ATTEMPTS,
    patience: ARP_PATIENCE,
    requests: () => [{ sender: { ip: own, mac }, target: { ip } }],
    received: (packet) => void (found ??= packet.ip === ip ? packet.mac : undefined),
    isDone: () => found !== undefined,
  });
  return found;
}

/** The route's router does not answer, or the node sends to another MAC. */
export async function silentRouter(facts: LinkFacts, route: Route): Promise<Report | undefined> {
  const [router, link] = [routerOf(facts, route), facts.ifname];
  if (router === undefined) return undefined;
  const mac = await askNeighbour(facts, router);
  // Some networks have no ARP, and a permanent entry in its place.
  if (mac === undefined)
    return (await answersPing(router))
      ? undefined
      : problemOf("uplink/silent-router", { router, link });
  const [entry = ""] = await linesFrom("ip", "neighbour", "show", router, "dev", link);
  return entry.includes("PERMANENT") && !entry.includes(mac)
    ? problemOf("uplink/wrong-router", { router, mac, link })
    : undefined;
}

/** The first fault between the node and its router. */
export async function uplinkFault(link: LinkFacts, route: Route): Promise<Report | undefined> {
  const down = linkState(link);
  if (down !== undefined) return down;
  const silent = await silentRouter(link, route);
  return silent && ((await stalled(link)) ?? silent);
}

/** Whether a host behind the router answers pings to these targets. Without `from`, they have the node's own address. */
export async function answersBeyond(
  router: Ip | undefined,
  targets: readonly Ip[],
  from?: Ip,
): Promise<boolean> {
  const answers = await sendEchoes(targets.flatMap((to) => TTLS.map((ttl) => ({ from, to, ttl }))));
  return answers.some((answer) => answer !== undefined && answer.from !== router);
}
