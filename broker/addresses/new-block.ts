// Whether a node can take a block that an operator names, and what to do when it cannot.

import {
  type Prefix,
  containsPrefix,
  formatPrefix,
  guestAddresses,
  hasHostBits,
  overlaps,
  parsePrefix,
} from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { capabilitiesOf, isCloud } from "#core/platforms.ts";
import { isClosed, isSamePrefix } from "#core/holdings/holdings.ts";
import { remedyOf } from "#core/problems/table.ts";
import type { Remedy } from "#core/problems/row.ts";
import { machineOf } from "#cluster/machine-record.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { holdingsOf } from "#state/pool-holdings.ts";

const NOT_UNICAST = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3"];
const ANOTHER = "choose a range that nothing in your network uses";

/** Kubernetes would not know a further block: other nodes would not route it, and a new Node could get it. */
export const isPodCidrPool = (file: PoolFile, hasStore: boolean, isPod: boolean): boolean =>
  isPod && !hasStore && !isCloud(file.platform);

/** The command that enlarges this node's pool. `isPod`: the broker runs with --kubernetes. */
export function howToEnlarge(file: PoolFile, hasStore: boolean, isPod = false): Remedy {
  if (isPodCidrPool(file, hasStore, isPod)) return remedyOf("enlarge/pod-cidr");
  const { growth, maxAddresses } = capabilitiesOf(file.platform);
  const { machine, movable } = machineOf(file);
  const isAdopted = isCloud(file.platform) && machine === undefined;
  const subnet = parsePrefix(file.subnet);
  const most = Math.min(maxAddresses, subnet === undefined ? 0 : guestAddresses(subnet));
  if (growth === "interfaces" && isAdopted) return remedyOf("enlarge/by-hand");
  if (movable === true) return remedyOf("enlarge/movable");
  if (!isAdopted && (file.ips?.length ?? most) + file.away.length < most) {
    const key = growth === "interfaces" ? "enlarge/interfaces" : "enlarge/size";
    return remedyOf(key, { setUp: machine === undefined ? "adopt" : "init", size: most });
  }
  if (growth === "interfaces") return remedyOf("enlarge/node");
  if (isAdopted) return remedyOf("enlarge/attached");
  return remedyOf(hasStore ? "enlarge/cluster" : "enlarge/block");
}

export function parseBlock(text: string): Prefix {
  const block = parsePrefix(text);
  if (block?.family !== 4 || block.length < 8 || block.length > 30)
    throw new BrokerError(
      "invalid-request",
      `${JSON.stringify(text)} is not an IPv4 network from /8 to /30`,
      { hint: "write it like 10.77.101.0/24" },
    );
  if (hasHostBits(text))
    throw new BrokerError("invalid-request", `${text} has host bits set`, {
      hint: `write its network: ${formatPrefix(block)}`,
    });
  return block;
}

/** Throws if the block collides with the pool or with the host's networks. `routes` is the text of /proc/net/route. */
export function refuseOverlap(
  block: Prefix,
  file: PoolFile,
  host: { readonly addresses: readonly string[]; readonly routes: string },
): void {
  const name = formatPrefix(block);
  const refuse = (ranges: readonly string[], which: string, collides = overlaps): void => {
    for (const text of ranges) {
      const other = parsePrefix(text);
      if (other !== undefined && collides(block, other))
        throw new BrokerError("address-unavailable", `${name} overlaps ${text}, ${which}`, {
          hint: ANOTHER,
        });
    }
  };
  refuse(NOT_UNICAST, "which hosts cannot use");
  const { first, further } = holdingsOf(file);
  // A closed block is left from an interrupted attempt.
  const others = further.filter((one) => !isClosed(one) || !isSamePrefix(one.subnet, block));
  refuse(
    [first, ...others].map(({ subnet }) => formatPrefix(subnet)),
    "which the node already serves",
  );
  refuse(host.addresses, "a network of this host");
  // A wider route, such as the default one, is no conflict.
  refuse(destinations(host.routes), "to which this host has a route", containsPrefix);
}

const destinations = (routes: string): readonly string[] =>
  routes
    .trim()
    .split("\n")
    .slice(1)
    .map((line) => {
      const [, destination = "", , , , , , mask = ""] = line.split("\t");
      const length = Number.parseInt(mask, 16).toString(2).replaceAll("0", "").length;
      return `${Buffer.from(destination, "hex").reverse().join(".")}/${length}`;
    });
