// Network cards by their MAC: names change from boot to boot, MACs do not.

import type { Mac } from "#core/address/address.ts";
import { type LinkEntry, everyLink, readLink } from "#broker/linux/netlink/link-codec.ts";
import { messageType } from "#broker/linux/netlink/netlink-codec.ts";
import type { Netlink } from "#broker/linux/netlink/netlink.ts";

/**
 * Names by MAC; of several with one MAC the first that was made, since a VLAN comes after its card. Bridges, taps and the
 * like are in it too: only a MAC that is known to be a card's says something.
 */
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
  const links = await netlink.dump(messageType.getLink, everyLink(), readLink);
  return links.find((link) => link.index === index)?.mac;
}
