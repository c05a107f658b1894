// Answers questions about leases and history from the state folder while the broker is down.

import type { ApiClient } from "#api/client.ts";
import type { HistoryQuery } from "#api/history.ts";
import type { ReservationAnswer } from "#api/reservations.ts";
import type { Ip } from "#core/address/address.ts";
import { type Twins, leaseAddress } from "#core/address/twin.ts";
import { poolFrom } from "#core/holdings/holdings.ts";
import { verdictOn } from "#core/holdings/verdict.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { withSettings } from "#config/in-force.ts";
import type { Config } from "#config/load.ts";
import { holdingsOf } from "#state/pool-holdings.ts";
import { twinsOf } from "#state/pool-ipv6.ts";
import { holderView } from "#broker/api/reservation-handlers.ts";
import { type PortOf, addressView, leaseViews, withTwin } from "#broker/api/views.ts";
import { holdingOf, presentHoldings } from "#broker/history/holdings.ts";
import { readHistory } from "#broker/history/read-history.ts";
import { OutdatedPods } from "#broker/ipv6/outdated-pods.ts";
import { readServedPool } from "#broker/setup/node-pool.ts";
import { readServedLedger } from "#broker/stores/ledger-reading.ts";

export interface NodeReader extends Pick<ApiClient, "leases" | "history"> {
  address(ip: Ip): ReturnType<ApiClient["address"]>;
  reservations(): Promise<readonly Pick<ReservationAnswer, "ip" | "mac" | "vm">[]>;
}

/** Takes no lock and writes nothing, so a broker can start meanwhile. Undefined when there is no ledger. */
export async function readStoredNode(
  config: Config,
  warn: (text: string) => void,
): Promise<NodeReader | undefined> {
  const { condition, detail, records } = (await readServedLedger(config.ledgerPath)).ledger;
  if (condition === "missing") return undefined;
  if (condition === "damaged") warn(`the ledger is damaged, so leases may be missing: ${detail}`);
  const file = await readServedPool(config.poolFile);
  const holdings = holdingsOf(file);
  const ledger = new Ledger((ip) => verdictOn({}, { ip, holdings }));
  ledger.fill(records);
  const twins = await twinsInUse(twinsOf(withSettings(file, config)), ledger);
  const leased = [...ledger.leases()].filter(({ state }) => state === "leased").map(({ ip }) => ip);
  const pool = poolFrom(holdings, leased);
  return {
    leases: async () => Array.from(leaseViews(ledger, pool, 0), (one) => withTwin(twins, one)),
    async address(asked) {
      const ip = twins ? leaseAddress(twins, asked) : asked;
      return withTwin(twins, { ...addressView(ledger, pool, ip, 0), history: [] });
    },
    reservations: async () =>
      Array.from(ledger.reservations.all(), (one) => holderView(ledger, one)),
    async history(query) {
      const portOf = await recordedPorts(config.historyPath, query);
      return readHistory(
        config.historyPath,
        query,
        presentHoldings([...ledger.leases()], (lease) => holdingOf(lease, 0, portOf)),
      );
    },
  };
}

/** As in the broker, a pod that started under another prefix has no twin. */
async function twinsInUse(twins: Twins | undefined, ledger: Ledger): Promise<Twins | undefined> {
  if (twins === undefined) return undefined;
  const { addressesAt } = await import("#broker/ipv6/pod-addresses.ts");
  const lacking = new OutdatedPods(ledger, addressesAt);
  await lacking.read(twins.prefix, []);
  return { ...twins, lacking };
}

/** The ledger has no ports. The events about the subject name the port on which each MAC got its lease. */
async function recordedPorts(folder: string, { subject }: HistoryQuery): Promise<PortOf> {
  if (subject === undefined) return () => undefined;
  const { events } = await readHistory(folder, { subject, only: "events" }, []);
  const ports = new Map<unknown, string>();
  for (const { event, mac, port } of events)
    if (event === "lease.bound" && typeof port === "string") ports.set(mac, port);
  return (mac) => ports.get(mac);
}
