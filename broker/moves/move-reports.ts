// What `status` reports about this node's moves.

import type { Ip } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { listFirst } from "#core/first-few.ts";
import { problemOf } from "#core/problems/table.ts";
import { isOfPool } from "#core/space/pool.ts";
import type { KnownMove } from "#cluster/moves/read-moves.ts";
import type { Health } from "#broker/telemetry/health.ts";

const [LATE, MISSING, WAITING] = ["moves", "missing-addresses", "restored-store"] as const;
const [HOMELESS, CONTESTED] = ["homeless-addresses", "contested-addresses"] as const;
const MAX_REPORTS = 8;

interface ReportOptions {
  readonly node: string;
  readonly pool: Pool;
  readonly health: Pick<Health, "warn" | "clear">;
  /** The store is the source of the routes between nodes. */
  readonly isRouted: boolean;
  /** BGP or a cloud brings traffic from outside to a single address. */
  readonly isAnnounced: boolean;
}

export function moveReports({ node, pool, health, isRouted, isAnnounced }: ReportOptions) {
  return {
    waiting: (ips: readonly Ip[], [other]: readonly string[]): void => {
      health.warn(WAITING, other === undefined ? [] : [problemOf(WAITING, { ips, other })]);
    },
    missing: (missing: readonly Ip[]): void => {
      health.warn(MISSING, () => {
        const ips = isRouted ? missing.filter((one) => !isOfPool(pool, one)) : [];
        const [ip] = ips;
        return ip && problemOf(MISSING, { ips: listFirst(ips, MAX_REPORTS), ip, node });
      });
    },
    contested: (moves: readonly KnownMove[]): void => {
      const reports = moves.flatMap(({ ip, move: { repair, from, to } }) => {
        const other = from.node === node ? to.node : from.node;
        return repair === "conflict" ? { ...problemOf(CONTESTED, { ip, other }), ip } : [];
      });
      health.warn(CONTESTED, reports.slice(0, MAX_REPORTS));
    },
    late: (ips: readonly Ip[]): void => {
      const [ip] = ips;
      if (ip === undefined) health.clear(LATE);
      else health.warn(LATE, problemOf(LATE, { ips, ip, node }));
    },
    homeless: (ips: readonly Ip[]): void => {
      const isReachable = ips.length === 0 || isAnnounced;
      health.warn(HOMELESS, isReachable ? [] : [problemOf(HOMELESS, { ips, node })]);
    },
  };
}
