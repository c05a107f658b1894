// For doctor: whether guests' packets leave the node and get answers, and which one cause explains it if not.

import { type Route, arpOff, routeFault } from "#broker/linux/host-settings.ts";
import type { LinkFacts } from "#broker/linux/link-facts.ts";
import { DROPS, filters, linkState } from "#broker/linux/link-faults.ts";
import { answersBeyond, routerOf, uplinkFault } from "#broker/linux/uplink.ts";
import { asError } from "#core/errors.ts";
import { isCloud } from "#core/platforms.ts";
import { type Finding, asFinding, findingOf, ok, skipped } from "#core/problems/finding.ts";
import { NO_WAY_OUT } from "#core/problems/traffic.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { type DnsResult, answersNode } from "./guest-dns.ts";

const CHECK = "uplink";
/** The default of the setting dns. A closed network never answers for them, so their silence is only a warning. */
const PUBLIC_SERVERS = ["8.8.8.8", "1.1.1.1"];

export interface WayOut {
  readonly pool: PoolFile;
  readonly links: readonly LinkFacts[];
  /** A guest's route to a far host. */
  readonly route: Route;
  readonly usesNat: boolean;
  readonly dns: readonly DnsResult[];
  /** Another finding explains why no packet passes. */
  readonly isExplained: boolean;
}

export const checkWayOut = (way: WayOut): Promise<Finding> =>
  (way.route.exit === undefined ? withoutRoute(way) : throughRouter(way)).catch((thrown: unknown) =>
    skipped(CHECK, asError(thrown).message),
  );

const isChosen = ({ server }: DnsResult): boolean => !PUBLIC_SERVERS.includes(server);

/** A link that goes down takes its routes with it. */
async function withoutRoute({ pool, links, route, usesNat, dns }: WayOut): Promise<Finding> {
  const down = linkState(links.find(({ ifname }) => ifname === pool.primaryNIC));
  if (down !== undefined) return asFinding(CHECK, { ...down, what: NO_WAY_OUT });
  const fault = await routeFault(route);
  const unrouted = dns.filter(({ outcome }) => outcome === "unrouted");
  // A node without a default route may be meant so, unless it has an uplink and its guests need that route for DNS.
  const isNeeded =
    pool.primaryNIC !== "" &&
    dns.every(({ outcome }) => outcome !== "works") &&
    unrouted.some((one) => usesNat || isChosen(one));
  const isSysctl = fault.commands.length > 0;
  return asFinding(
    "host settings",
    isNeeded || isSysctl ? fault : { ...fault, severity: "warning" },
  );
}

async function throughRouter(way: WayOut): Promise<Finding> {
  const { pool, links, route, dns } = way;
  const link = links.find(({ ifname }) => ifname === route.exit);
  if (link === undefined) return skipped(CHECK, "the default route leads to the node itself");
  const router = routerOf(link, route);
  const far = dns.filter((one) => one.route?.exit === link.ifname && one.isBeyondRouter);
  const answered = far.find(({ outcome }) => outcome === "works" || outcome === "error");
  if (answered !== undefined) return ok(CHECK, `${answered.server} answers through ${link.ifname}`);
  const fault = await uplinkFault(link, route);
  if (fault !== undefined) return asFinding(CHECK, { ...fault, what: NO_WAY_OUT });
  const untested =
    router === undefined
      ? skipped(CHECK, `${link.ifname} is up, and has no router to ask`)
      : ok(CHECK, `the router ${router} answers on ${link.ifname}`);
  const silent = far.filter(({ outcome }) => outcome === "silent");
  const isDnsOnly = silent.length === 0 || dns.some(({ outcome }) => outcome === "works");
  if (isDnsOnly || way.isExplained) return untested;
  const servers = silent.map(({ server }) => server);
  const [forGuests, ...forNode] = await Promise.all([
    answersBeyond(router, servers, pool.gateway),
    answersBeyond(router, servers),
    ...servers.map(answersNode),
  ]);
  if (forGuests) return ok(CHECK, `hosts beyond ${link.ifname} answer pings`);
  if (forNode.includes(true))
    // A cloud does not always route the gateway's address.
    return way.usesNat || isCloud(pool.platform) ? untested : withoutNat(pool);
  const local =
    (link.link_type === "ether" && !link.linkinfo?.info_kind?.includes("ipvlan")
      ? arpOff(link)
      : undefined) ??
    (await filters(link, "egress", DROPS)) ??
    (await filters(link, "ingress", DROPS));
  if (local !== undefined) return asFinding(CHECK, { ...local, what: NO_WAY_OUT });
  const facts = { link: link.ifname, router: router ?? link.ifname, servers };
  const finding = findingOf("uplink/nothing-beyond", facts);
  return silent.some(isChosen) ? finding : { ...finding, state: "warning" };
}

function withoutNat({ manageIptables, subnet }: PoolFile): Finding {
  const key = manageIptables === false ? "outbound traffic/unmanaged" : "outbound traffic/skipped";
  return {
    ...findingOf(key, { subnet }),
    state: "problem",
    detail: `other hosts answer the node but not ${subnet}: no NAT rule covers it, and the network has no route back`,
  };
}
