// Decides the import of many static hosts as one change.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Change } from "#core/ledger/record.ts";
import { type Decision, unchanged } from "./effects.ts";
import { type ReserveRequest, decideReserve } from "./reserve.ts";
import { decideReserveNamed, decideSetVm } from "./vm-record.ts";

export interface Host extends Pick<ReserveRequest, "outsidePool"> {
  readonly mac: Mac | undefined;
  readonly ip: Ip | undefined;
  readonly name: string | undefined;
}

export interface HostResult {
  readonly result: "added" | "unchanged" | "refused";
  readonly detail?: string;
}

/**
 * Each host is decided on a ledger that has the hosts before it, so two hosts cannot get one address. The ledger is restored
 * afterwards. `applies` says whether the results become changes. An error stands for a host that could not be read.
 */
export function decideImportHosts(
  ledger: Ledger,
  pool: Pool,
  hosts: readonly (Host | BrokerError)[],
  applies: (results: readonly HostResult[]) => boolean,
): Decision<readonly HostResult[]> {
  const decisions: Decision<HostResult>[] = [];
  const inverses: Change[][] = [];
  try {
    for (const host of hosts) {
      const decision = decideHost(ledger, pool, host);
      decisions.push(decision);
      inverses.push(ledger.apply(decision.changes));
    }
  } finally {
    ledger.undo(inverses);
  }
  const results = decisions.map(({ outcome }) => outcome);
  if (!applies(results)) return unchanged(results);
  const events = decisions.flatMap((one) => one.events);
  return { ...unchanged(results, events), changes: decisions.flatMap((one) => one.changes) };
}

function decideHost(ledger: Ledger, pool: Pool, host: Host | BrokerError): Decision<HostResult> {
  if (host instanceof BrokerError) return unchanged({ result: "refused", detail: host.message });
  // libvirt's hook names a VM after its domain, which can differ from its host name.
  const recorded = host.mac && ledger.vms.ofMac(host.mac)?.name;
  const decision = decideRecord(ledger, pool, { ...host, name: recorded ?? host.name });
  if (decision.outcome instanceof BrokerError) return decideHost(ledger, pool, decision.outcome);
  const isRenamed = recorded !== undefined && (host.name ?? recorded) !== recorded;
  const outcome: HostResult = {
    result: decision.changes.length > 0 ? "added" : "unchanged",
    ...(isRenamed && { detail: `the VM keeps its name ${recorded}` }),
  };
  return { ...unchanged(outcome, decision.events), changes: decision.changes };
}

function decideRecord(ledger: Ledger, pool: Pool, host: Host): Decision<unknown> {
  const { mac, ip, name, outsidePool } = host;
  if (mac !== undefined && name !== undefined)
    return ip === undefined
      ? decideSetVm(ledger, { name, macs: [...(ledger.vms.get(name)?.macs ?? []), mac] })
      : decideReserveNamed(ledger, pool, { name, mac, ip, outsidePool });
  if (ip !== undefined && mac !== undefined)
    return decideReserve(ledger, pool, { ip, outsidePool, holder: { kind: "mac", name: mac } });
  if (ip !== undefined && name !== undefined)
    return decideReserve(ledger, pool, { ip, outsidePool, holder: { kind: "vm", name } });
  return unchanged(
    new BrokerError("invalid-request", "a host needs two of these: a MAC, an address, a name"),
  );
}
