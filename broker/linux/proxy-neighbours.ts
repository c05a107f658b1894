// Proxy neighbour entries: the kernel answers ARP or neighbour solicitations on an uplink for an address that it routes to the bridge.

import type { Family, Ip } from "#core/address/address.ts";
import type { PeerRoutePort } from "#broker/peers/peer-routes.ts";
import { openLinks } from "./links.ts";
import {
  type NetlinkRequest,
  attribute,
  flag,
  messageType,
} from "#broker/linux/netlink/netlink-codec.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { everyEntry } from "#broker/linux/netlink/policy-codec.ts";
import {
  ROUTE_PROTOCOL,
  nda,
  neighbourBody,
  readNeighbour,
} from "#broker/linux/netlink/route-codec.ts";

/** NTF_PROXY, and its place in struct ndmsg. */
const [PROXY, FLAGS] = [0x08, 10];

type Entry = { readonly ip: Ip; readonly link: number };

/** Entries of other owners stay as they are. */
export const proxyKeeper =
  (netlink: Netlink, family: Family): PeerRoutePort["proxy"] =>
  async (ips, nics) => {
    const everyProxy = everyEntry(family).fill(PROXY, FLAGS, FLAGS + 1);
    const standing = await netlink.dump(messageType.getNeighbour, everyProxy, readNeighbour);
    const links = ips.length === 0 ? [] : await openLinks(netlink).observe();
    const wanted = links
      .filter(({ name }) => nics.includes(name))
      .flatMap(({ index }) => ips.map((ip) => ({ ip, link: index })));
    const ours = standing.filter(({ protocol }) => protocol === ROUTE_PROTOCOL);
    const changes = [
      ...notIn(standing, wanted).map((entry) => request("add", entry)),
      ...notIn(wanted, ours).map((entry) => request("delete", entry)),
    ];
    const answers = await netlink.request(changes);
    return answers.filter((error) => error !== undefined);
  };

function notIn(known: readonly Entry[], entries: readonly Entry[]): readonly Entry[] {
  const keys = new Set(known.map(({ ip, link }) => `${ip} ${link}`));
  return entries.filter(({ ip, link }) => !keys.has(`${ip} ${link}`));
}

function request(op: "add" | "delete", { ip, link }: Entry): NetlinkRequest {
  const header = neighbourBody(ip, link).fill(PROXY, FLAGS, FLAGS + 1);
  return {
    type: op === "add" ? messageType.newNeighbour : messageType.deleteNeighbour,
    flags: op === "add" ? flag.create : 0,
    body: Buffer.concat([header, attribute(nda.protocol, Buffer.of(ROUTE_PROTOCOL))]),
    what: `${op} the proxy neighbour ${ip}`,
  };
}
