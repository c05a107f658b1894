// Asks the port table whether a MAC may use a port, with current facts from the kernel, the ledger and Cocoon.

import type { Mac } from "#core/address/address.ts";
import type { PortVerdict } from "#core/guests/port-table.ts";
import { vmOfTap } from "#core/ledger/vm.ts";
import type { Millis } from "#core/time.ts";
import type { VmLeasing } from "#broker/leasing/vm-leasing.ts";
import type { AdditionalMacs } from "./additional-macs.ts";
import { assignedMac } from "./bridge-links.ts";
import type { GuestPorts } from "./guest-ports.ts";

export type ClaimPort = (port: number, mac: Mac) => PortVerdict;

export interface PortClaimsOptions {
  readonly ports: GuestPorts;
  readonly vms: Pick<VmLeasing, "isKnown" | "vmOf" | "listedVmOf">;
  readonly additional: Pick<AdditionalMacs, "firstOf" | "promote">;
  /** False if any port may take the MAC of an absent VM. */
  readonly protectsKnown: boolean;
  readonly now: () => Millis;
}

export function portClaims({
  ports,
  vms,
  additional,
  protectsKnown,
  now,
}: PortClaimsOptions): ClaimPort {
  const { table, links, charges } = ports;

  /** The kernel is asked only where outdated facts could change the verdict. */
  function refresh(port: number, mac: Mac): void {
    if (table.presentOn(mac) === port && table.facts(port)?.onBridge === true) return;
    const holder = table.holder(mac) ?? port;
    const facts = table.facts(port);
    const isFresh = facts?.onBridge === true && facts.carrier && table.occupant(port) === undefined;
    if (isFresh && holder === port && (facts.peer ?? mac) === mac) return;
    if (facts?.onBridge !== true) links.catchUp();
    links.refresh(port);
    if (holder === port) return;
    links.refresh(holder);
    ports.sync();
  }

  function isVouched(port: number, mac: Mac): boolean {
    const first = table.occupant(port)?.first;
    if (first !== undefined && additional.firstOf(mac) === first) return true;
    const vm = vms.vmOf(mac);
    const facts = table.facts(port);
    if (vm === undefined || facts === undefined) return false;
    const named = vmOfTap(facts.name);
    return named !== undefined && vm.id.startsWith(named.id);
  }

  /** A Firecracker clone starts with the MAC of its snapshot. The tap's name shows that it is another VM. */
  function isOfOtherVm(port: number, mac: Mac): boolean {
    const vm = table.holder(mac) === undefined ? vms.listedVmOf(mac) : undefined;
    const named = vm && vmOfTap(table.facts(port)?.name ?? "");
    return named !== undefined && vm?.id.startsWith(named.id) === false;
  }

  return (port, mac) => {
    if (mac === links.bridge?.mac) return { kind: "refused", reason: "mac-in-use" };
    refresh(port, mac);
    if (protectsKnown && isOfOtherVm(port, mac)) return { kind: "refused", reason: "mac-known" };
    // Where the host chose the VM's MAC, the VM cannot choose another as its first.
    const assigned = protectsKnown ? assignedMac(links.get(port)) : undefined;
    if (assigned !== undefined)
      table.claim(port, assigned, { known: false, vouched: false }, now());
    const before = table.occupant(port)?.first;
    const known = protectsKnown && before !== undefined && before !== mac && vms.isKnown(mac);
    const verdict = table.claim(
      port,
      mac,
      { known, vouched: known && isVouched(port, mac) },
      now(),
    );
    if (before === table.occupant(port)?.first || links.get(port)?.kind !== "tun") return verdict;
    // Each VM on a tap has its own limit. A veth keeps its count, because a container can toggle that carrier itself.
    charges.reset(port);
    // A resumed VM may send with any of its MACs first.
    const earlier = additional.firstOf(mac);
    if (earlier !== undefined && table.presentOn(earlier) === undefined) additional.promote(mac);
    return verdict;
  };
}
