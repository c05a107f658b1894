// The routes to other nodes' blocks in the kernel's main table.

import { type Family, type Ip, familyBits, ipFamily } from "#core/address/address.ts";
import { type Prefix, formatPrefix, prefixOf } from "#core/address/prefix.ts";
import {
  type HostPath,
  type HostRouting,
  type Peer,
  type PeerRoute,
  routeText,
} from "#core/cluster/peer-routes.ts";
import type { PeerRoutePort } from "#broker/peers/peer-routes.ts";
import { sendEchoes } from "./icmp-echo.ts";
import { type LinkState, openLinks } from "./links.ts";
import { proxyKeeper } from "./proxy-neighbours.ts";
import {
  type Message,
  type NetlinkRequest,
  attribute,
  messageType,
  readAttributes,
} from "#broker/linux/netlink/netlink-codec.ts";
import { NetlinkError, errno } from "#broker/linux/netlink/netlink-error.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { everyEntry, readPrefixRoute, routeRequest } from "#broker/linux/netlink/policy-codec.ts";
import {
  FIXED_BYTES,
  MAIN_TABLE,
  ROUTE_PROTOCOL,
  ipBytes,
  readIp,
  routeType,
  rta,
} from "#broker/linux/netlink/route-codec.ts";

/** Above the default, so that a lease's route and an operator's route both win, and neither is replaced. */
const METRIC = { 4: 204, 6: 1_024 + 204 };
/** Lists what this node serves, for a routing daemon to announce. No rule uses the table. */
const ANNOUNCE_TABLE = 204;
/** RTNH_F_ONLINK, RTN_BLACKHOLE, RTA_PREFSRC and RTA_VIA (rtnetlink.h). */
const [ON_LINK, BLACKHOLE, SOURCE, OTHER_FAMILY_HOP] = [4, 6, 7, 18];

/** The IPv4 addresses of every interface but the guests' bridge. */
export const hostAddresses = async (
  netlink: Netlink,
  bridge: string,
): Promise<HostRouting["addresses"]> =>
  addressesOf(await openLinks(netlink).observe(), 4).filter(({ nic }) => nic !== bridge);

/** The addresses of the interface through which other nodes can route IPv6. A configured address outlasts a learned one. */
export async function ipv6NextHops(
  netlink: Netlink,
  nic: string,
): Promise<Pick<Peer, "linkLocal" | "ipv6Address">> {
  const link = (await openLinks(netlink).observe()).find(({ name }) => name === nic);
  const usable = (link?.addresses ?? [])
    .filter(({ ip, deprecated }) => ipFamily(ip) === 6 && deprecated !== true)
    .toReversed()
    .toSorted((one, other) => Number(one.learned) - Number(other.learned));
  return {
    linkLocal: usable.find(({ global }) => !global)?.ip,
    ipv6Address: usable.find(({ global }) => global)?.ip,
  };
}

const addressesOf = (links: readonly LinkState[], family: Family): HostRouting["addresses"] =>
  links.flatMap(({ name: nic, index: link, addresses }) =>
    addresses
      .filter(({ ip, global }) => global && ipFamily(ip) === family)
      .map(({ ip, length, deprecated }) => ({
        ip,
        network: prefixOf(ip, length),
        nic,
        link,
        deprecated,
      })),
  );

export function openPeerRoutePort(
  netlink: Netlink,
  bridge: string,
  family: Family = 4,
): PeerRoutePort {
  let announced: readonly Prefix[] = [];
  let links: readonly LinkState[] = [];
  return {
    async observe() {
      const all = await netlink.dump(messageType.getRoute, everyEntry(family), (route) =>
        readPrefixRoute(route, family),
      );
      announced = all
        .filter(({ table, protocol }) => table === ANNOUNCE_TABLE && protocol === ROUTE_PROTOCOL)
        .map(({ destination }) => destination);
      const routes = all
        .filter(({ table, destination }) => table === MAIN_TABLE && destination.length > 0)
        .map((route) => ({
          block: route.destination,
          via: route.gateway,
          link: route.link,
          isOurs: route.protocol === ROUTE_PROTOCOL,
        }));
      links = await openLinks(netlink).observe();
      const addresses = addressesOf(links, family);
      return {
        addresses: addresses.filter(({ nic }) => nic !== bridge),
        gateways: addresses.filter(({ nic }) => nic === bridge).map(({ ip }) => ip),
        ours: routes.flatMap(({ block, via, link, isOurs }) =>
          isOurs && via ? { block, via, link } : [],
        ),
        foreign: routes.filter(({ isOurs }) => !isOurs),
      };
    },
    async paths(ips) {
      const names = new Map(links.map(({ index, name }) => [index, name]));
      const paths = new Map<Ip, HostPath>();
      for (const ip of ips) {
        const hop = await nextHopTo(netlink, ip);
        const nic = hop && names.get(hop.link);
        if (hop !== undefined && nic !== undefined && nic !== bridge)
          paths.set(ip, { ...hop, nic });
      }
      return paths;
    },
    async announce(prefixes) {
      const change = (
        op: "add" | "delete",
        these: readonly Prefix[],
        except: readonly Prefix[],
      ): NetlinkRequest[] => {
        const known = new Set(except.map(formatPrefix));
        return these
          .filter((destination) => !known.has(formatPrefix(destination)))
          .map((destination) =>
            routeRequest(
              op,
              { destination, table: ANNOUNCE_TABLE, type: BLACKHOLE },
              `${op} ${formatPrefix(destination)} in table ${ANNOUNCE_TABLE}`,
            ),
          );
      };
      const changes = [
        ...change("add", prefixes, announced),
        ...change("delete", announced, prefixes),
      ];
      return (await netlink.request(changes)).flatMap((error) => error ?? []);
    },
    echo: sendEchoes,
    proxy: proxyKeeper(netlink, family),
    async apply({ set, remove }) {
      const answers = await netlink.request([
        ...set.map((route) => request("set", route)),
        ...remove.map((route) => request("delete", route)),
      ]);
      return answers.flatMap((error) =>
        error instanceof NetlinkError && error.errno === errno.noProcess ? [] : (error ?? []),
      );
    },
  };
}

/** The kernel's own lookup follows routing rules too. It reports a missing or prohibited route as an error. */
async function nextHopTo(netlink: Netlink, ip: Ip): Promise<Omit<HostPath, "nic"> | undefined> {
  const family = ipFamily(ip);
  const read = (message: Message): Omit<HostPath, "nic"> | undefined => {
    const route = readPrefixRoute(message, family);
    if (route?.type !== routeType.unicast) return undefined;
    const attributes = readAttributes(message.body, FIXED_BYTES);
    const via = attributes.has(OTHER_FAMILY_HOP) ? undefined : (route.gateway ?? ip);
    return { link: route.link, via, source: readIp(attributes.get(SOURCE)) };
  };
  const body = Buffer.concat([
    everyEntry(family).fill(familyBits(family), 1, 2),
    attribute(rta.destination, ipBytes(ip)),
  ]);
  try {
    return (await netlink.dump(messageType.getRoute, body, read, "entry"))[0];
  } catch (thrown) {
    if (thrown instanceof NetlinkError) return undefined;
    throw thrown;
  }
}

function request(op: "set" | "delete", route: PeerRoute): NetlinkRequest {
  const fields = { destination: route.block, gateway: route.via, table: MAIN_TABLE };
  const what = `${op} the route ${routeText(route)}`;
  // The router may lie in none of the interface's networks, as on a node with a /32 address.
  const onLink = route.link === undefined ? {} : { link: route.link, flags: ON_LINK };
  // Without a metric, a deletion matches any.
  return op === "set"
    ? routeRequest("add", { ...fields, ...onLink, metric: METRIC[route.block.family] }, what)
    : routeRequest(op, fields, what);
}
