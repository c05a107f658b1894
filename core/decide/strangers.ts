// An address on which something of another owner stands in the kernel is given to nobody while it stands.

import type { Pool } from "#core/address/range.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { deleteLease } from "#core/ledger/record.ts";
import type { Stranger } from "#core/ports.ts";
import { isServed } from "#core/ledger/static-hosts.ts";
import { type DecisionTime, HOUR } from "#core/time.ts";
import { Draft } from "./decision-draft.ts";
import type { Decision } from "./effects.ts";

/** Longer than the hour after which strangers are looked for in any case, so that none is forgotten in between. */
const KEPT = 4 * HOUR;
const RENEWED = 2 * HOUR;

const evidenceOf = {
  route: "another owner's route",
  neighbour: "another owner's neighbour entry",
  address: "an address of the node itself",
} as const;
const evidences: ReadonlySet<string> = new Set(Object.values(evidenceOf));

/** Whether the address is kept back for a stranger, and for nothing else. */
const isKeptBack = ({ state, owner }: Lease): boolean =>
  state === "quarantined" && owner?.kind === "found" && evidences.has(owner.evidence);

/** Who holds an address already keeps it. Answers with the addresses of the pool on which strangers stand. */
export function decideStrangers(
  ledger: Ledger,
  pool: Pool,
  strangers: readonly Stranger[],
  moment: DecisionTime,
): Decision<readonly Stranger[]> {
  const draft = new Draft(ledger);
  const standing = new Map(
    strangers
      .filter(({ ip }) => isServed(ledger, pool, ip))
      .map((stranger) => [stranger.ip, stranger]),
  );
  for (const { ip, kind } of standing.values()) {
    const lease = ledger.lease(ip);
    const isKept = lease !== undefined && isKeptBack(lease);
    if (lease !== undefined && lease.state !== "cooling" && !isKept) continue;
    if (isKept && (lease.until ?? 0) > moment.now + RENEWED) continue;
    draft.put({
      ip,
      pool: pool.name,
      state: "quarantined",
      owner: { kind: "found", evidence: evidenceOf[kind] },
      sequence: draft.nextSequence(),
      since: isKept ? lease.since : moment.now,
      until: moment.now + KEPT,
      routed: false,
    });
    if (!isKept) draft.events.push({ event: "lease.quarantined", ip, reason: "foreign" });
  }
  for (const lease of ledger.quarantined(pool.name)) {
    if (!isKeptBack(lease) || standing.has(lease.ip)) continue;
    draft.changes.push(deleteLease(lease.ip));
    draft.events.push({ event: "lease.freed", ip: lease.ip });
  }
  return draft.decision([...standing.values()]);
}
