// Writes the record and the reservation that came with an address into the ledger. It can be repeated.

import type { Ip } from "#core/address/address.ts";
import { type NodeSite, sourceFault } from "#core/address/node-site.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { decideKeepStatic, decideTakeHolder, decideTakeRecord } from "#core/decide/carried-vm.ts";
import type { Decision, Verb } from "#core/decide/effects.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { DecisionTime } from "#core/time.ts";
import type { Move } from "#cluster/moves/move-record.ts";

/** The ledger with its one writer. */
export interface MovesLedger {
  readonly ledger: Ledger;
  submit<Outcome>(
    verb: Verb,
    decide: (ledger: Ledger, moment: DecisionTime) => Decision<Outcome>,
  ): Promise<Outcome>;
}

export interface TakeVmOptions {
  readonly leasing: MovesLedger;
  /** The networks of this node, which no source prefix may overlap. */
  readonly site: () => Promise<NodeSite>;
}

/** Returns a line for each part that this node did not take. */
export async function takeVm(
  { leasing, site }: TakeVmOptions,
  ip: Ip,
  { vm = {}, wakes }: Move,
): Promise<readonly string[]> {
  const { record, reservation } = vm;
  const faults: string[] = [];
  if (record !== undefined) {
    const own = record.sources.length === 0 ? undefined : await site();
    const sources = record.sources.filter((text) => {
      const prefix = parsePrefix(text);
      const fault = prefix && own && sourceFault(own, prefix);
      if (fault !== undefined) faults.push(`its source prefix ${text}, which overlaps ${fault}`);
      return prefix !== undefined && fault === undefined;
    });
    const fault = await leasing.submit("RESERVE", (state) =>
      decideTakeRecord(state, { ...record, sources }, wakes !== undefined),
    );
    if (fault !== undefined) faults.push(`its record ${JSON.stringify(record)}: ${fault}`);
  }
  if (reservation !== undefined) {
    const fault = await leasing.submit("RESERVE", (state) =>
      decideTakeHolder(state, ip, reservation, record),
    );
    if (fault !== undefined) faults.push(`its reservation: ${fault}`);
  }
  if (vm.isStatic === true) await leasing.submit("REQUEST", (state) => decideKeepStatic(state, ip));
  return faults;
}
