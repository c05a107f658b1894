// Answers questions about leases and history from the state folder while the broker is down.

import type { ApiClient } from "#api/client.ts";
import type { Ip } from "#core/address/address.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import type { Config } from "#config/load.ts";
import { addressView, leaseViews } from "#broker/api/views.ts";
import { presentHoldings } from "#broker/history/holdings.ts";
import { readHistory } from "#broker/history/read-history.ts";
import { poolOf, readServedPool } from "#broker/setup/node-pool.ts";
import { readServedLedger } from "#broker/stores/ledger-reading.ts";

export interface NodeReader extends Pick<ApiClient, "leases" | "history"> {
  address(ip: Ip): ReturnType<ApiClient["address"]>;
}

/** Takes no lock and writes nothing, so a broker can start meanwhile. Undefined when there is no ledger. */
export async function readStoredNode(
  config: Config,
  warn: (text: string) => void,
): Promise<NodeReader | undefined> {
  const { condition, detail, records } = (await readServedLedger(config.ledgerPath)).ledger;
  if (condition === "missing") return undefined;
  if (condition === "damaged") warn(`the ledger is damaged, so leases may be missing: ${detail}`);
  const pool = poolOf(await readServedPool(config.poolFile), config.poolFile);
  const ledger = new Ledger();
  ledger.fill(records);
  return {
    leases: async () => [...leaseViews(ledger, pool, 0)],
    address: async (ip) => ({ ...addressView(ledger, pool, ip, 0), history: [] }),
    history: (query) =>
      readHistory(
        config.historyPath,
        query,
        presentHoldings([...ledger.leases()], 0, () => undefined),
      ),
  };
}
