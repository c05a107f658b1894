// The kernel's routing rules, and the interfaces of its default routes (fib_rules.h, rtnetlink.h).

import { type Family, type Ip, familyBits, ip, ipFamily } from "#core/address/address.ts";
import type { NodeRouting, Sender } from "#broker/node/machine.ts";
import { describeRule } from "#broker/node/policy-rules.ts";
import { make } from "./links.ts";
import {
  type Message,
  attribute,
  messageType,
  readAttributes,
  uint32,
} from "#broker/linux/netlink/netlink-codec.ts";
import { NetlinkError, errno } from "#broker/linux/netlink/netlink-error.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";
import { everyEntry, readRule, ruleRequest } from "#broker/linux/netlink/policy-codec.ts";
import {
  FIXED_BYTES,
  ipBytes,
  routeTowards,
  routeType,
  rta,
} from "#broker/linux/netlink/route-codec.ts";

const NEXT_HOP_BYTES = 8;
/** One address of each half, because OpenVPN overrides the default route with two /1 routes. No packet is sent. */
const FAR_AWAY = { 4: [ip("64.0.0.1"), ip("191.0.0.1")], 6: [ip("3000::1")] };

export function openRouting(netlink: Netlink, family: Family = 4): NodeRouting {
  return {
    rules: () =>
      netlink.dump(messageType.getRule, everyEntry(family), (rule) => readRule(rule, family)),
    changeRule: (op, rule) =>
      make(netlink, ruleRequest(op, rule, `the routing rule ${describeRule(rule)}`), [
        op === "add" ? errno.exists : errno.notFound,
      ]),
    async exits(sender) {
      const links: number[] = [];
      for (const target of FAR_AWAY[family])
        links.push(...(await linksTowards(netlink, target, sender)));
      return links;
    },
  };
}

/** Whether the node has a route to the global IPv6 addresses. */
export const hasIpv6DefaultRoute = async (netlink: Netlink): Promise<boolean> =>
  (await openRouting(netlink, 6).exits()).length > 0;

/** The kernel's own lookup follows routing rules too, as wg-quick and Tailscale need. */
async function linksTowards(
  netlink: Netlink,
  target: Ip,
  sender: Sender | undefined,
): Promise<readonly number[]> {
  const from =
    sender === undefined
      ? []
      : [attribute(rta.source, ipBytes(sender.ip)), attribute(rta.inputLink, uint32(sender.link))];
  const body = Buffer.concat([routeTowards(target), ...from]);
  if (sender !== undefined) body.writeUInt8(familyBits(ipFamily(target)), 2);
  try {
    return (await netlink.dump(messageType.getRoute, body, readOutputLinks, "entry")).flat();
  } catch (thrown) {
    // The kernel reports a missing, prohibited or blackhole route as an error.
    if (thrown instanceof NetlinkError) return [];
    throw thrown;
  }
}

function readOutputLinks({ type, body }: Message): readonly number[] | undefined {
  if (type !== messageType.newRoute || body.length < FIXED_BYTES || body[7] !== routeType.unicast)
    return undefined;
  const attributes = readAttributes(body, FIXED_BYTES);
  const single = attributes.get(rta.link);
  const links = single === undefined ? [] : [single.readUInt32LE(0)];
  const hops = attributes.get(rta.multipath) ?? Buffer.alloc(0);
  for (let at = 0; at + NEXT_HOP_BYTES <= hops.length;) {
    links.push(hops.readUInt32LE(at + 4));
    at += Math.max(NEXT_HOP_BYTES, hops.readUInt16LE(at));
  }
  return links;
}
