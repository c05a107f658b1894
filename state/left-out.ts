// What of a pool.json is passed over, as the Go version does with a name server that is none.

import { closestMatch } from "leven";
import { parseIp } from "#core/address/address.ts";
import { containsIp, parsePrefix } from "#core/address/prefix.ts";
import { HOST_RESOLVERS } from "#core/dhcp-values.ts";
import { listFirst } from "#core/first-few.ts";
import { areWithin } from "#core/space/pool.ts";
import { type PoolFile, knownKeys } from "./pool-file.ts";

/** In words; empty when everything is used. */
export function leftOut({
  subnet: text,
  ips = [],
  invalidIps = [],
  dnsServers,
  extra,
}: PoolFile): string {
  const subnet = parsePrefix(text);
  const isClean = subnet === undefined || areWithin(subnet, ips);
  const outside = isClean ? [] : ips.filter((ip) => !containsIp(subnet, ip));
  const nameless = dnsServers.filter(
    (server) => server !== HOST_RESOLVERS && parseIp(server) === undefined,
  );
  return [
    outside.length === 0 ? [] : `${told(outside)} in ips: not in ${text}, never allocated`,
    nameless.length === 0 ? [] : `${told(nameless)} in dnsServers: not an IP address, skipped`,
    invalidIps.length === 0
      ? []
      : `${told(invalidIps.map((entry) => JSON.stringify(entry)))} in ips: not an IP address, skipped`,
    Object.keys(extra).flatMap(misspelling),
  ]
    .flat()
    .join("; ");
}

/** Other unknown keys belong to other programs or later releases, and need no warning. */
function misspelling(key: string): readonly string[] {
  const letters = key.toLowerCase().replaceAll(/[-_ ]/g, "");
  const maxDistance = Math.min(2, Math.floor(letters.length / 4));
  const meant = [...knownKeys].find((known) =>
    closestMatch(letters, [known.toLowerCase()], { maxDistance }),
  );
  return meant === undefined
    ? []
    : [`unknown key ${JSON.stringify(key)} is ignored (did you mean ${meant}?)`];
}

const told = (names: readonly string[]): string => listFirst(names, 1);
