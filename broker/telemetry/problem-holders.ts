// Names the VM or pod that a problem is about. The parts that report one know only a port, a MAC or an address.

import type { Problem } from "#api/problems.ts";
import { type Mac, parseIp, parseMac } from "#core/address/address.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { assignedNameOf } from "#core/ledger/lease-name.ts";
import type { Ledger } from "#core/ledger/ledger.ts";

const VM_BY_MAC = /^(?:the )?VM ([\da-f:]{17})/;

export function withHolders(
  problems: readonly Problem[],
  ledger: Pick<Ledger, "leases" | "lease" | "heldByGuest" | "vms">,
  portOf: (mac: Mac) => string | undefined,
): Problem[] {
  let byPort: ReadonlyMap<string | undefined, readonly Lease[]> | undefined;
  const leasesOn = (port: string): readonly Lease[] => {
    byPort ??= Map.groupBy(ledger.leases(), ({ state, mac }) =>
      state === "leased" && mac !== undefined ? portOf(mac) : undefined,
    );
    return byPort.get(port) ?? [];
  };
  return problems.map((problem) => {
    const [sent, ip] = [parseMac(problem.mac ?? ""), parseIp(problem.ip ?? "")];
    // The port decides: a VM may send with another VM's MAC or address.
    const isOwnMac =
      sent !== undefined &&
      (problem.port === undefined || (portOf(sent) ?? problem.port) === problem.port);
    const lease =
      (isOwnMac ? ledger.heldByGuest(sent)[0] : undefined) ??
      (problem.port === undefined ? undefined : leasesOn(problem.port)[0]) ??
      (sent === undefined && ip !== undefined ? ledger.lease(ip) : undefined);
    const held = lease?.state === "leased" ? lease : undefined;
    const mac = problem.mac ?? held?.mac;
    const ownMac = isOwnMac ? sent : held?.mac;
    const port = problem.port ?? (ownMac && portOf(ownMac));
    const name =
      (ownMac && ledger.vms.ofMac(ownMac)?.name) ?? (held && assignedNameOf(held)) ?? problem.name;
    return {
      ...problem,
      ...(mac !== undefined && { mac }),
      ...(port !== undefined && { port }),
      ...(name !== undefined && { name }),
      what: named(problem.what, name, held),
    };
  });
}

function named(what: string, name: string | undefined, lease: Lease | undefined): string {
  const hostname = lease?.guest?.hostname;
  // A guest chooses its host name, so it is marked as such.
  if (name === undefined)
    return hostname === undefined ? what : `VM with the host name ${hostname}: ${what}`;
  if (` ${what} `.includes(` ${name} `)) return what;
  if (VM_BY_MAC.test(what))
    return what.replace(VM_BY_MAC, (_, mac: string) => `VM ${name} (${mac})`);
  return `${lease?.attachment?.podName === undefined ? "VM" : "Pod"} ${name}: ${what}`;
}
