// leases.json as it was found at start: what the Go version, or a person, changed in it is taken in.

import type { Logger } from "pino";
import { type ImportOutcome, decideImport } from "#core/decide/import-mirror.ts";
import type { Pool } from "#core/address/range.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { FoundMirror, Mirror } from "#core/ports.ts";
import type { Health } from "#broker/telemetry/health.ts";
import { readMemory, rememberMirror } from "./mirror-keeper.ts";
import type { Leasing } from "./writer.ts";

/** Conflicts that one message shows at most. */
const SHOWN = 16;

export interface LeaseFiles {
  readonly mirror: Pick<Mirror, "read">;
  /** Where the Go version has its leases when it does not share our file. */
  readonly goLeases: Pick<Mirror, "read">;
}

/** The mirror when it is not the one we left: somebody ran in between. Undefined when the file is ours, or absent. */
export async function foreignMirror(
  ledger: Ledger,
  { mirror, goLeases }: LeaseFiles,
): Promise<FoundMirror | undefined> {
  const memory = ledger.meta("mirror");
  const own = await mirror.read();
  // Once: a node that has had a mirror of its own knows better than a file that nobody brings up to date.
  const found = own ?? (memory === undefined ? await goLeases.read() : undefined);
  return found === undefined || readMemory(memory).digests.includes(found.digest)
    ? undefined
    : found;
}

export interface TakenMirror extends ImportOutcome {
  /** The file. */
  readonly path: string;
  /** Every row of it could be read. */
  readonly isWhole: boolean;
}

/** Queues the import at once, so that what else is submitted in the same turn shares its commit. */
export async function importMirror(
  leasing: Leasing,
  pool: Pool,
  { path, entries, digest, damaged }: FoundMirror,
): Promise<TakenMirror> {
  const { writtenAt } = readMemory(leasing.ledger.meta("mirror"));
  const isWhole = damaged !== true;
  const outcome = await leasing.submit("IMPORT", (ledger, moment) => {
    const file = { entries, writtenAt, isWhole };
    const decision = decideImport(ledger, pool, file, moment);
    // In the same commit, so that a file taken in once is not taken in again over what happened since.
    const taken = rememberMirror({ digests: [digest], writtenAt: moment.now });
    return { ...decision, changes: [...decision.changes, taken] };
  });
  return { path, isWhole, ...outcome };
}

export function tellImport(
  { path, isWhole, imported, released, conflicts, foreign }: TakenMirror,
  health: Health,
  log: Logger,
): void {
  const counts = { path, imported, released, conflicts: conflicts.length, foreign };
  if (isWhole)
    log.info(
      counts,
      `${path} was changed by another program and was imported: new leases ${imported}, ended ${released}, not of this pool ${foreign}`,
    );
  else log.warn(counts, `${path} is damaged; new leases that could be read of it: ${imported}`);
  const shown = conflicts.slice(0, SHOWN);
  for (const conflict of shown) log.warn({ conflict }, conflict);
  if (shown.length > 0)
    health.warn("import", `${path} contradicted the ledger: ${shown.join("; ")}`);
}
