// Task: reports the node's twins for which another host on the uplink's network answers too.

import type { Ip, Mac } from "#core/address/address.ts";
import { listFirst } from "#core/first-few.ts";
import { problemOf } from "#core/problems/table.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";
import type { Health } from "#broker/telemetry/health.ts";

const PERIOD = 5 * SECOND;
/** The most addresses that one look asks for. */
const BATCH = 256;
const SHOWN = 3;
const LABEL = "ipv6 duplicates";

export interface DuplicateOptions {
  /** The addresses that the node answers for on the uplink. The first is its marker. */
  readonly addresses: () => Iterable<Ip>;
  readonly otherHolders: (ips: readonly Ip[]) => Promise<ReadonlyMap<Ip, Mac>>;
  readonly health: Pick<Health, "warn">;
  readonly log: (line: string) => void;
}

/** A free twin is asked for once, because a host that takes it later fails its own duplicate check. A node makes none, so the marker is asked for each minute. */
export function watchDuplicates({
  addresses,
  otherHolders,
  health,
  log,
}: DuplicateOptions): Keeper {
  const free = new Set<Ip>();
  let [marker, markerDue]: [Ip | undefined, number] = [undefined, 0];
  let answered: ReadonlyMap<Ip, Mac> = new Map();
  let logged = false;
  return createKeeper({
    name: "IPv6 duplicates",
    period: PERIOD,
    async look() {
      const own = [...addresses()];
      if (own[0] !== marker) free.clear();
      marker = own[0];
      if (marker !== undefined && performance.now() >= markerDue) {
        free.delete(marker);
        markerDue = performance.now() + MINUTE;
      }
      const asked = own.filter((ip) => !free.has(ip)).slice(0, BATCH);
      const found = asked.length === 0 ? new Map<Ip, Mac>() : await otherHolders(asked);
      for (const ip of asked) if (!found.has(ip)) free.add(ip);
      // The last node of a moved address may answer once more.
      const twice = [...found].filter(([ip]) => answered.has(ip));
      answered = found;
      const holders = twice.map(([ip, mac]) => `${mac} answers for ${ip}`);
      const reports =
        holders.length === 0 ? [] : [problemOf(LABEL, { holders: listFirst(holders, SHOWN) })];
      health.warn(LABEL, reports);
      if (!logged) for (const { what, why, next } of reports) log(`${what}: ${why}; ${next}`);
      logged = reports.length > 0;
    },
    trouble: ({ message }) => log(`cannot ask the uplink for duplicate IPv6 addresses: ${message}`),
  });
}
