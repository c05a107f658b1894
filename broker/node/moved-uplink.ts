// Notices that the node's address has left the primary NIC, for example for a bridge or a bond, or that the cluster is on another NIC.

import { ipFamily } from "#core/address/address.ts";
import type { NodeNetwork } from "./desired.ts";
import type { NodeLink, NodeRouting } from "./machine.ts";

export interface MovedUplink {
  readonly from: string;
  readonly to: string;
}

const hasAddress = ({ addresses }: NodeLink): boolean =>
  addresses.some(({ ip, global }) => global && ipFamily(ip) === 4);

/** The successor is the primary NIC's bridge or bond. If that has no address, or the NIC is gone, it is the default route's interface. */
export async function movedUplink(
  { primaryNic: from, bridge, platform, peerNics = [], isPrimaryNextHop }: NodeNetwork,
  links: readonly NodeLink[],
  routing: NodeRouting,
): Promise<MovedUplink | undefined> {
  if (from === undefined || platform !== "local") return undefined;
  let link = links.find(({ name }) => name === from);
  if (link !== undefined && link.master === undefined && hasAddress(link)) {
    if (isPrimaryNextHop !== true || peerNics.length === 0 || peerNics.includes(from))
      return undefined;
    // A peer behind the default route may itself have the wrong primary NIC.
    const exits = await routing.exits();
    const to = links.find(
      ({ name, index }) => peerNics.includes(name) && !exits.includes(index),
    )?.name;
    return to === undefined ? undefined : { from, to };
  }
  const at = (wanted: number | undefined): NodeLink | undefined =>
    links.find(({ index }) => index === wanted);
  while (link?.master !== undefined && !hasAddress(link)) link = at(link.master);
  // A NIC that merely waits for its address has no successor.
  const isWaiting = link?.name === from;
  const successor =
    link !== undefined && (isWaiting || hasAddress(link)) ? link : at((await routing.exits())[0]);
  if (successor === undefined || !hasAddress(successor) || [from, bridge].includes(successor.name))
    return undefined;
  return { from, to: successor.name };
}
