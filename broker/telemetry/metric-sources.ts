// What the metrics show of this moment, read off the ledger and the DHCP server at each scrape.

import type { Ledger } from "#core/ledger/ledger.ts";
import type { PoolStatus } from "#api/contract.ts";
import type { Observed } from "./metrics.ts";

export interface MetricSources extends Pick<
  Observed,
  "since" | "isGrowing" | "spoolDepth" | "serving" | "rogueServers" | "warnings" | "cluster"
> {
  readonly ledger: Ledger;
  readonly pool: PoolStatus;
  readonly dhcp: {
    readonly received: Observed["dhcpReceived"];
    readonly dropped: Observed["dhcpDropped"];
  };
}

export function observe({ ledger, pool, dhcp, ...told }: MetricSources): Observed {
  const { name, free, offered, leased, cooling, quarantined, reserved } = pool;
  return {
    ...told,
    pools: [
      {
        pool: name,
        states: {
          free,
          offered,
          leased,
          cooling,
          quarantined,
          ...(reserved === undefined ? {} : { reserved }),
        },
      },
    ],
    blocks: 1 + (pool.blocks?.length ?? 0),
    activeGuestLeases: guestLeases(ledger),
    dhcpReceived: dhcp.received,
    dhcpDropped: dhcp.dropped,
  };
}

function guestLeases(ledger: Ledger): number {
  let count = 0;
  for (const { state, owner } of ledger.leases()) {
    if (state === "leased" && owner?.kind === "guest") count++;
  }
  return count;
}
