// Addresses of the pool on which something of another owner stands: kept from everyone, and told.

import type { Pool } from "#core/address/range.ts";
import { decideStrangers } from "#core/decide/strangers.ts";
import { listFirst } from "#core/first-few.ts";
import type { RouteTable } from "#core/ports.ts";
import type { Leasing } from "#broker/leasing/writer.ts";

/** Addresses that the warning names. */
const SHOWN = 16;
/**
 * Records up to which the tables are read before anybody is served. With more of them, most likely as many routes of ours
 * stand, and what was kept back before the restart still is.
 */
const READ_AT_START = 4_096;

export interface StrangersOptions {
  readonly leasing: Leasing;
  readonly pool: Pool;
  readonly routes: Pick<RouteTable, "list" | "strangers">;
  /** Where `status` has its warnings from. */
  readonly health: { warn(about: string, message: string): void; clear(about: string): void };
}

/** Follows what the route table saw when it was listed last. */
export async function keepStrangersBack(options: StrangersOptions): Promise<void> {
  const { leasing, pool, routes, health } = options;
  const strangers = routes.strangers();
  const standing = await leasing.submit("RECOVER", (ledger, moment) =>
    decideStrangers(ledger, pool, strangers, moment),
  );
  if (standing.length === 0) return health.clear("strangers");
  const named = standing.map(({ ip, kind }) => `${ip} (${kind})`);
  health.warn(
    "strangers",
    `these addresses are not allocated while another owner's route, neighbour entry or interface uses them: ${listFirst(named, SHOWN)}`,
  );
}

/** The first look, before anybody is served. */
export async function findStrangers(options: StrangersOptions): Promise<void> {
  if (options.leasing.ledger.size > READ_AT_START) return;
  await options.routes.list();
  await keepStrangersBack(options);
}
