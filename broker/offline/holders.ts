// Who still uses an address of a node whose broker is stopped.

import { readBootId } from "#broker/linux/boot.ts";
import { bridgeQuestion } from "#broker/linux/evidence/bridge-question.ts";
import { openEvidence } from "#broker/linux/evidence/evidence.ts";
import { openNamespaces } from "#broker/linux/evidence/process-namespaces.ts";
import { systemClock } from "#service/system-clock.ts";
import { gatewayOf } from "#broker/setup/node-pool.ts";
import { findingsOf } from "#broker/reconcile/findings.ts";
import { readLedger } from "#broker/stores/ledger-reading.ts";
import { isJudged, rivalsOf } from "#core/decide/liveness.ts";
import { type Lease, isOfGuest } from "#core/ledger/lease.ts";
import { lesseeInWords } from "#core/ledger/static-lease.ts";
import { troubleText } from "#broker/problems.ts";
import { openNetlink } from "#broker/linux/netlink/netlink.ts";
import { openRouteTable } from "#broker/linux/route-table.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { Config } from "#config/load.ts";

/** Guests that are asked whether they are there; more of them count as there. */
const ASK_LIMIT = 256;

export interface Holders {
  /** One line each. */
  readonly lines: readonly string[];
  /** Whether a container is among them: its runtime will still send a DEL, which must find a spool to go to. */
  readonly awaitsRelease: boolean;
}

/**
 * Who still uses an address: by the stopped broker's ledger, less the containers that are gone, and the
 * guests whose time is up or who do not answer. A ledger that cannot be trusted is a line of its own.
 */
export async function holdersOf(
  { ledgerPath, bridge }: Pick<Config, "ledgerPath" | "bridge">,
  pool: PoolFile | undefined,
): Promise<Holders> {
  const { ledger } = await readLedger(ledgerPath);
  const { condition, records, detail } = ledger;
  const now = systemClock.now();
  const leases = records.flatMap((record) =>
    record.kind === "lease" && record.lease.state === "leased" ? [record.lease] : [],
  );
  const held = leases.filter(({ until = Infinity }) => until > now);
  const troubles: string[] = [];
  await using netlink = openNetlink();
  const bootId = readBootId();
  const routes = openRouteTable({ netlink, bridge });
  const namespaces = openNamespaces({ netlink, bridge, unread: () => undefined });
  const against = await findingsOf(
    {
      evidence: openEvidence({ netlink, routes, bridge, namespaces }),
      moment: () => ({ now, bootId }),
      trouble: (about, error) => troubles.push(`${troubleText(about)}: ${error?.message}`),
    },
    held.filter(isJudged),
    rivalsOf(held.filter(isJudged), bootId),
  );
  const gone = new Set<Lease>(against.map(({ lease }) => lease));
  if (pool !== undefined) {
    const ask = bridgeQuestion({
      netlink,
      bridge,
      gatewayOf: (ip) => gatewayOf(pool, ip),
    });
    const guests = held.filter(isOfGuest).slice(0, ASK_LIMIT);
    const answers = await Promise.all(guests.map(({ ip }) => ask(ip)));
    for (const [index, lease] of guests.entries())
      if (answers[index] === undefined) gone.add(lease);
  }
  const holding = held.filter((lease) => !gone.has(lease));
  return {
    lines: [
      ...(condition === "damaged" ? [`the holders cannot be read from the ledger: ${detail}`] : []),
      ...holding.map((lease) => `${lease.ip} is in use by ${lesseeInWords(lease)}`),
      ...troubles,
    ],
    awaitsRelease: holding.some(({ owner }) => owner?.kind === "container"),
  };
}
