// Network cards by their MAC: names change from boot to boot, MACs do not.

import { type Mac, macFromBytes } from "#core/address/address.ts";
import { type LinkEntry, everyLink } from "#broker/linux/netlink/link-codec.ts";
import {
  type Message,
  messageType,
  readAttributes,
  readText,
} from "#broker/linux/netlink/netlink-codec.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";

const LINK_BYTES = 16;
/** IFLA_ADDRESS and IFLA_IFNAME of if_link.h. */
const LINK_ADDRESS = 1;
const LINK_NAME = 3;

/**
 * Names by MAC; of several with one MAC the first that was made, since a VLAN comes after its card. Bridges, taps and the
 * like are in it too: only a MAC that is known to be a card's says something.
 */
export async function nicsByMac(netlink: Netlink): Promise<ReadonlyMap<Mac, string>> {
  return namesByMac(await netlink.dump(messageType.getLink, everyLink(), readNic));
}

/** The same for links that were read already. */
export const namesByMac = (
  links: readonly Pick<LinkEntry, "index" | "mac" | "name">[],
): ReadonlyMap<Mac, string> =>
  new Map(
    links
      .toSorted((one, other) => other.index - one.index)
      .flatMap(({ mac, name }): [Mac, string][] => (mac === undefined ? [] : [[mac, name]])),
  );

/** `undefined`: there is no such link, or it has no MAC. */
export async function macOfLink(netlink: Netlink, index: number): Promise<Mac | undefined> {
  const links = await netlink.dump(messageType.getLink, everyLink(), readNic);
  return links.find((link) => link.index === index)?.mac;
}

function readNic({ type, body }: Message): { index: number; mac: Mac; name: string } | undefined {
  if (type !== messageType.newLink || body.length < LINK_BYTES) return undefined;
  const attributes = readAttributes(body, LINK_BYTES);
  const mac = attributes.get(LINK_ADDRESS);
  return mac?.length === 6
    ? {
        index: body.readInt32LE(4),
        mac: macFromBytes(mac),
        name: readText(attributes.get(LINK_NAME)),
      }
    : undefined;
}
