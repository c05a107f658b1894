// Addresses found in use without a record become leases of an unknown owner.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Lease, showsUse } from "#core/ledger/lease.ts";
import { isFoundInNamespace } from "#core/ledger/vm.ts";
import type { Sighting } from "#core/ports.ts";
import { isOfPool } from "#core/space/pool.ts";
import type { DecisionTime } from "#core/time.ts";
import { Draft } from "./decision-draft.ts";
import type { Decision } from "./effects.ts";

/**
 * Addresses of the pool that are in use without a record are kept from everyone until the evidence is gone; with
 * `evenCooling` also those that somebody still uses after their release. No routes are asked for: a resync follows.
 */
export function decideRecover(
  ledger: Ledger,
  pool: Pool,
  sightings: readonly Sighting[],
  moment: DecisionTime,
  evenCooling = false,
): Decision<{ readonly found: readonly Ip[] }> {
  const draft = new Draft(ledger);
  const found = new Set<Ip>();
  for (const seen of sightings) {
    const { ip, mac, evidence } = seen;
    if (
      found.has(ip) ||
      !showsUse(seen, ledger.lease(ip)) ||
      !(ledger.lease(ip) === undefined || (evenCooling && ledger.lease(ip)?.state === "cooling")) ||
      !isOfPool(pool, ip)
    )
      continue;
    found.add(ip);
    draft.put({
      ip,
      pool: pool.name,
      state: "leased",
      owner: { kind: "found", evidence },
      sequence: draft.nextSequence(),
      since: moment.now,
      routed: pool.routed,
      ...(mac === undefined ? {} : { mac }),
    });
    draft.events.push({ event: "lease.found", ip, evidence });
  }
  return draft.decision({ found: [...found] });
}

/** Whether a pod that has the address may be recorded as its holder. */
export const lacksHolder = (lease: Lease | undefined): boolean =>
  lease === undefined ||
  lease.state === "cooling" ||
  (lease.state === "leased" && lease.owner.kind === "found" && !isFoundInNamespace(lease));

/** Records the pods that have an address from another allocator. */
export function decideForeignPods(
  ledger: Ledger,
  pool: Pool,
  pods: readonly { readonly ip: Ip; readonly mac: Mac | undefined }[],
  { now }: DecisionTime,
): Decision<{ readonly found: readonly Ip[] }> {
  const draft = new Draft(ledger);
  const found = pods.filter(({ ip }) => isOfPool(pool, ip) && lacksHolder(ledger.lease(ip)));
  for (const { ip, mac } of found) {
    draft.put({
      ip,
      pool: pool.name,
      state: "leased",
      owner: { kind: "found", evidence: "namespace" },
      sequence: draft.nextSequence(),
      since: now,
      routed: pool.routed,
      ...(mac === undefined ? {} : { mac }),
    });
    // A permanent neighbour would hide whether the address still answers.
    if (pool.routed) draft.route(ip, undefined);
    draft.events.push({ event: "lease.found", ip, evidence: "namespace" });
  }
  return draft.decision({ found: found.map(({ ip }) => ip) });
}
