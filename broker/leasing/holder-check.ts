// Gives an address to a new owner only after the bridge's open ports were asked for it.

import type { Ip } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { type Decision, type Verb, unchanged } from "#core/decide/effects.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Change } from "#core/ledger/record.ts";
import { isOfSubnets } from "#core/ledger/static-hosts.ts";
import type { DecisionTime } from "#core/time.ts";
import type { Leasing } from "./writer.ts";

/** For each round of a request, how many more of the next addresses are asked for. Holders often have neighbouring ones. */
const AHEAD = [0, 16, 64, 256, 1_024, 1_024];

export interface HolderSearch {
  /** The node's pool. */
  readonly pool: Pool;
  /** Reads what the kernel has reported since the last call. It does not wait. */
  catchUp(): void;
  /** Whether a port may hide a holder. `asker` is the requesting VM's port. For the operator, ports under the source check count too. */
  readonly mustAsk: (asker?: number | "operator") => boolean;
  /** Asks by ARP, together with other callers, and records the holders. Returns all addresses that were asked for. */
  readonly ask: (
    ips: readonly Ip[],
    next: { pool: Pool; ahead: number; isOffered?: boolean },
  ) => Promise<ReadonlySet<Ip>>;
}

type Decide<Outcome> = (ledger: Ledger, moment: DecisionTime) => Decision<Outcome>;

interface Check {
  readonly holders: HolderSearch | undefined;
  readonly asker?: number | "operator" | undefined;
  /** The pool that the request takes from. Default: the node's. */
  readonly pool?: Pool;
  /** Addresses that are asked for even if the decision changes nothing. */
  readonly about?: readonly Ip[] | undefined;
}

/** Repeats `attempt` until `mayGive` has accepted its addresses. Only a question that was sent after this call counts, or that of the addresses' offer. */
export async function untilAsked<Outcome>(
  holders: HolderSearch,
  pool: Pool,
  attempt: (mayGive: (ips: readonly Ip[]) => boolean) => Promise<Outcome>,
  isOffered: (ip: Ip) => boolean = () => false,
): Promise<Outcome> {
  const asked: ReadonlySet<Ip>[] = [];
  let missing: readonly Ip[] = [];
  const mayGive = (ips: readonly Ip[]): boolean => {
    missing = ips.filter((ip) => isOfSubnets(holders.pool, ip) && !asked.some((s) => s.has(ip)));
    return missing.length === 0;
  };
  for (;;) {
    const outcome = await attempt(mayGive);
    if (missing.length === 0) return outcome;
    const ahead = AHEAD[asked.length];
    if (ahead === undefined)
      throw new BrokerError("overloaded", "each address that was chosen turned out to be in use", {
        hint: "try again; cocoon-net status shows the ports that answer ARP for many addresses",
      });
    asked.push(await holders.ask(missing, { pool, ahead, isOffered: missing.every(isOffered) }));
  }
}

/** {@link Leasing.submit} for a decision that may lease or reserve an address. Without an open port, it adds no wait. */
export function submitChecked<Outcome>(
  leasing: Pick<Leasing, "submit" | "ledger">,
  { holders, asker, pool, about = [] }: Check,
  verb: Verb,
  decide: Decide<Outcome>,
): Promise<Outcome> {
  if (holders?.mustAsk(asker) !== true) return leasing.submit(verb, decide);
  return untilAsked(
    holders,
    pool ?? holders.pool,
    (mayGive) =>
      leasing.submit(verb, (ledger, moment) => {
        const decision = decide(ledger, moment);
        const given = decision.changes.flatMap((change) => newlyGiven(ledger, change));
        return mayGive([...about, ...given]) ? decision : unchanged(decision.outcome);
      }),
    (ip) => leasing.ledger.offer(ip) !== undefined,
  );
}

/** The writer for an operator's reservations. All ports are asked for them. */
export const forOperator = (leasing: Leasing, holders: HolderSearch) => ({
  ledger: leasing.ledger,
  submit<Outcome>(verb: Verb, decide: Decide<Outcome>, about?: readonly Ip[]): Promise<Outcome> {
    holders.catchUp();
    return submitChecked(leasing, { holders, asker: "operator", about }, verb, decide);
  },
});

function newlyGiven(ledger: Ledger, change: Change): readonly Ip[] {
  if (change.op !== "put") return [];
  const { record } = change;
  const ips: Ip[] = [];
  if (record.kind === "lease" && record.lease.state === "leased") ips.push(record.lease.ip);
  if (record.kind === "reservation" && ledger.reservations.at(record.reservation.ip) === undefined)
    ips.push(record.reservation.ip);
  return ips.filter((ip) => ledger.lease(ip)?.state !== "leased");
}
