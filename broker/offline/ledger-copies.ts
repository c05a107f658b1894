// Copies of the ledger: one is made while the broker serves, and taken in while it does not.

import { type TakenCopy, takeCopy } from "#core/decide/take-copy.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import type { Millis } from "#core/time.ts";
import type { Config } from "#config/load.ts";
import { readCopyFile } from "#state/copy-file.ts";
import { readServedPool } from "#broker/setup/node-pool.ts";
import { type LedgerCopy, formatCopy, parseCopy } from "#broker/stores/ledger-copy.ts";
import { replaceLedger } from "#broker/stores/ledger-folder.ts";
import { readServedLedger } from "#broker/stores/ledger-reading.ts";

/** Throws when the ledger cannot be read as a whole: a copy of yesterday is worth more than one of what is left. */
export async function copyLedger(config: Config, time: string): Promise<string> {
  const { nodeName: node, subnet } = await readServedPool(config.poolFile);
  const { condition, records, detail } = (await readServedLedger(config.ledgerPath)).ledger;
  if (condition === "sound" || condition === "torn" || condition === "restored")
    return formatCopy({ node, subnet, time, records });
  const reason = condition === "missing" ? "it is empty" : `it is damaged: ${detail}`;
  throw new BrokerError("system-failure", `no copy was made of ${config.ledgerPath}: ${reason}`, {
    hint: "start the broker, which scans for addresses in use, or load an earlier backup with cocoon-net restore",
  });
}

export interface Restoration extends TakenCopy {
  readonly copy: Omit<LedgerCopy, "records">;
  /** What is wrong with the present ledger, if anything is: it may not know all that happened since the copy. */
  readonly damage: string | undefined;
}

/** What the ledger would be with the copy taken in; nothing is changed yet. */
export async function planRestoration(
  config: Config,
  path: string,
  quarantineAt: Millis | undefined,
): Promise<Restoration> {
  const { nodeName, subnet } = await readServedPool(config.poolFile);
  const { records, ...copy } = parseCopy(await readCopyFile(path), path);
  if (copy.node !== nodeName || copy.subnet !== subnet)
    throw new BrokerError(
      "invalid-config",
      `${path} is of node ${copy.node} (${copy.subnet}), and this is ${nodeName} (${subnet})`,
      {
        hint: `use a backup of this node; if this machine replaces that node, first set --node-name ${copy.node} --subnet ${copy.subnet} with cocoon-net adopt or init`,
      },
    );
  const { ledger } = await readServedLedger(config.ledgerPath);
  const damage = ledger.condition === "damaged" ? (ledger.detail ?? "") : undefined;
  return { copy, damage, ...takeCopy(records, ledger.records, quarantineAt) };
}

/** Resolves with where the ledger before is kept, if there was one. The caller holds the broker's lock. */
export const restoreLedger = (
  { ledgerPath }: Config,
  { copy, records }: Restoration,
  tell: (text: string) => void,
): Promise<string | undefined> =>
  replaceLedger(ledgerPath, records, {
    detail: `the backup of ${copy.time} was restored`,
    trouble: (error) => tell(`${ledgerPath}: ${toBrokerError(error).message}`),
  });
