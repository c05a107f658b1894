// Chooses the addresses of an adopted pool: the operator's list, the cloud's list, the recorded ones, or the lowest of the subnet.

import { type Ip, ipToNumber } from "#core/address/address.ts";
import { type Prefix, containsIp, formatPrefix, prefixLast } from "#core/address/prefix.ts";
import { type Platform, capabilitiesOf } from "#core/platforms.ts";
import type { PoolFile } from "#state/pool-file.ts";
import { LISTED_LIMIT, addressesOf, refuse, usableAddresses } from "./node-subnet.ts";

export interface AddressSources {
  readonly existing: PoolFile | undefined;
  /** From `--ips-file`. */
  readonly listed?: readonly Ip[] | undefined;
  /** From the instance metadata, of all subnets. */
  readonly routed?: readonly Ip[] | undefined;
}

interface Wanted {
  readonly platform: Platform;
  readonly poolSize: number | undefined;
  readonly subnet: Prefix;
  readonly gateway: Ip;
}

interface Adopted {
  /** `undefined`: the whole subnet, which is too large to list. */
  readonly ips: readonly Ip[] | undefined;
  readonly size: number;
  readonly warnings: readonly string[];
}

/** The Go version's default for an adopted cloud node. */
const CLOUD_POOL_SIZE = 253;

/** Throws `invalid-config`. */
export function adoptedAddresses(wanted: Wanted, sources: AddressSources): Adopted {
  const { platform, poolSize, subnet, gateway } = wanted;
  const { existing, listed } = sources;
  if (listed !== undefined) return lowestOf(checked(listed, wanted), poolSize, "--ips-file");
  const { secondaryNics, maxAddresses } = capabilitiesOf(platform);
  const routed = new Set(sources.routed?.filter((ip) => isUsable(ip, wanted)));
  const recorded = existing?.ips?.filter((ip) => ip !== gateway);
  const usable = usableAddresses(subnet, gateway);
  if (poolSize === undefined && existing !== undefined && recorded?.length !== 0) {
    const size = recorded?.length ?? usable;
    const isDoubtful =
      routed.size > 0 ? recorded?.some((ip) => !routed.has(ip)) : size > maxAddresses;
    return { ips: recorded, size, warnings: isDoubtful ? [unconfirmed(size, platform)] : [] };
  }
  if (routed.size > 0) return lowestOf([...routed], poolSize, "the instance metadata");
  if (poolSize !== undefined && recorded !== undefined && poolSize <= recorded.length)
    return lowestOf(recorded, poolSize, "pool.json");
  const preset = platform === "local" ? undefined : Math.min(CLOUD_POOL_SIZE, usable);
  const lowest = addressesOf(subnet, gateway, poolSize ?? preset);
  if (platform === "local" && recorded !== undefined && lowest.ips !== undefined) {
    // The recorded addresses need not be the lowest, and a pool that grows loses none.
    const all = [...new Set([...recorded, ...lowest.ips])];
    return lowestOf(all.slice(0, lowest.size), undefined, "pool.json");
  }
  return { ...lowest, warnings: secondaryNics ? [unconfirmed(lowest.size, platform)] : [] };
}

const isUsable = (ip: Ip, { subnet, gateway }: Wanted): boolean =>
  containsIp(subnet, ip) &&
  ip !== gateway &&
  ![subnet.base, prefixLast(subnet)].includes(ipToNumber(ip));

function checked(listed: readonly Ip[], wanted: Wanted): readonly Ip[] {
  const wrong = listed.find((ip) => !isUsable(ip, wanted));
  if (wrong !== undefined)
    throw refuse(
      `--ips-file lists ${wrong}, which is outside ${formatPrefix(wanted.subnet)} or is its network, gateway or broadcast address`,
      "remove that line, or correct --subnet",
    );
  const distinct = [...new Set(listed)];
  if (distinct.length > LISTED_LIMIT)
    throw refuse(`--ips-file lists more than ${LISTED_LIMIT} addresses`, "shorten the list");
  return distinct;
}

function lowestOf(all: readonly Ip[], poolSize: number | undefined, source: string): Adopted {
  const ips = all.toSorted((a, b) => Number(ipToNumber(a) - ipToNumber(b))).slice(0, poolSize);
  const size = ips.length;
  const fewer = `the pool has ${size} addresses instead of ${poolSize}: ${source} lists no more`;
  return { ips, size, warnings: size < (poolSize ?? 0) ? [fewer] : [] };
}

const unconfirmed = (size: number, platform: Platform): string =>
  `some of these ${size} addresses may not reach this node: ${platform} routes only the secondary addresses of its ENIs, usually at most ${capabilitiesOf(platform).maxAddresses}. List them with --ips-file`;
