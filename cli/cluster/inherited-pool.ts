// pool.json of a machine that takes a node's place, before init has made it: from there on it is made as that node's was.

import { randomUUID } from "node:crypto";
import type { Place } from "#cluster/takeover/place.ts";
import { type Ip, ipToNumber } from "#core/address/address.ts";
import { containsIp, formatPrefix, isSingle } from "#core/address/prefix.ts";
import type { PoolSettings } from "#provision/init.ts";
import { gatewayOf, lowestAddresses, usableAddresses } from "#provision/node-subnet.ts";
import { type PoolFile, blankPool } from "#state/pool-file.ts";
import {
  type NodeIdentity,
  newProvisioning,
  withProvisioning,
} from "#state/provisioning-journal.ts";

export interface HeirMachine {
  readonly platform: PoolFile["platform"];
  readonly nodeName: string;
  readonly identity: NodeIdentity;
  readonly settings: PoolSettings;
}

export function inheritedPool(
  place: Place,
  { platform, nodeName, identity, settings }: HeirMachine,
): PoolFile {
  const { subnet, away, blocks, record, machine } = place;
  const { size = 0, growing, movable } = record ?? {};
  const gateway = gatewayOf(subnet, record?.gateway);
  // It counted all that it had. One that grows may have all of its subnet.
  const guests = place.further.filter(({ prefix }) => isSingle(prefix)).length;
  const own = growing === true ? usableAddresses(subnet, gateway) : size - guests;
  return withProvisioning(
    {
      ...blankPool,
      ...settings,
      platform,
      nodeName,
      subnet: formatPrefix(subnet),
      gateway,
      ips: movable === true ? addressesLeft(place, gateway, own) : [],
      away,
      blocks,
      aliasRangeName: machine["aliasRangeName"] ?? "",
      updatedAt: "",
    },
    {
      ...newProvisioning("provisioning", randomUUID(), identity),
      ...(own > 0 ? { poolSize: own } : {}),
      ...(movable === true ? { movable } : {}),
      ...(growing === true ? { growing } : {}),
    },
  );
}

/** So many of its subnet as it had, with all that somebody has, and none that lives elsewhere. */
function addressesLeft({ subnet, away, known }: Place, gateway: Ip, count: number): readonly Ip[] {
  const inUse = known.flatMap(({ ip }) => (containsIp(subnet, ip) ? ip : []));
  const lowest = lowestAddresses(subnet, gateway, count + away.length);
  const left = new Set([...inUse, ...lowest.filter((ip) => !away.includes(ip))]);
  return [...left]
    .slice(0, Math.max(count, inUse.length))
    .toSorted((one, other) => Number(ipToNumber(one) - ipToNumber(other)));
}
