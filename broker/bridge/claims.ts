// Asks the port table whether a MAC may use a port, with current facts from the kernel, the ledger and Cocoon.

import type { Mac } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import type { PortCharges } from "#core/bridge/port-charges.ts";
import type { PortTable, PortVerdict } from "#core/bridge/port-table.ts";
import { isKnownMac } from "#core/decide/guest-address.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { vmOfTap } from "#core/ledger/vm.ts";
import type { Millis } from "#core/time.ts";
import type { CocoonList } from "#broker/cocoon/list.ts";
import type { AdditionalMacs } from "./additional-macs.ts";
import { type BridgeLinks, assignedMac } from "./links.ts";

export interface ClaimOptions {
  readonly ledger: Ledger;
  readonly pool: Pool;
  readonly cocoon: Pick<CocoonList, "find">;
  /** Addresses that one port may take. 0: a port may lead to any number of VMs. */
  readonly limit: number;
  readonly macCheck: boolean;
  readonly now: () => Millis;
}

interface Model {
  readonly options: ClaimOptions;
  readonly table: PortTable;
  readonly links: BridgeLinks;
  readonly charges: PortCharges;
  readonly additional: AdditionalMacs;
  forgetIfIdle(mac: Mac): void;
}

export function claimPort(model: Model, port: number, mac: Mac): PortVerdict {
  const { table, links, charges, additional } = model;
  const { ledger, pool, macCheck, limit, now } = model.options;
  if (mac === links.bridge?.mac) return { kind: "refused", reason: "mac-in-use" };
  const isHere = table.presentOn(mac) === port && table.facts(port)?.onBridge === true;
  if (!isHere) refresh(model, port, mac);
  // Otherwise any port may take the MAC of an absent VM.
  const protectsKnown = macCheck && limit > 0;
  if (protectsKnown && !isHere && isOfOtherVm(model, port, mac))
    return { kind: "refused", reason: "mac-known" };
  // Where the host chose the VM's MAC, the VM cannot choose another as its first.
  const assigned = protectsKnown ? assignedMac(links.get(port)) : undefined;
  if (assigned !== undefined) table.claim(port, assigned, { known: false, vouched: false }, now());
  const before = table.occupant(port)?.first;
  const known =
    protectsKnown &&
    before !== undefined &&
    before !== mac &&
    (isKnownMac(ledger, pool, mac) || ledger.vms.ofMac(mac) !== undefined);
  const vouched = known && isVouched(model, port, mac);
  const verdict = table.claim(port, mac, { known, vouched }, now());
  if (before === table.occupant(port)?.first || links.get(port)?.kind !== "tun") return verdict;
  // Each VM on a tap has its own limit. A veth keeps its count, because a container can toggle that carrier itself.
  charges.reset(port);
  // A resumed VM may send with any of its MACs first.
  const earlier = additional.firstOf(mac);
  if (earlier !== undefined && table.presentOn(earlier) === undefined) additional.promote(mac);
  return verdict;
}

/** The kernel is asked only where outdated facts could change the verdict. */
function refresh(model: Model, port: number, mac: Mac): void {
  const { table, links } = model;
  const facts = table.facts(port);
  const holder = table.holder(mac) ?? port;
  const isFresh = facts?.onBridge === true && facts.carrier && table.occupant(port) === undefined;
  if (isFresh && holder === port && (facts.peer ?? mac) === mac) return;
  if (facts?.onBridge !== true) links.catchUp();
  links.refresh(port);
  if (holder === port) return;
  links.refresh(holder);
  model.forgetIfIdle(mac);
}

const leaseOf = (ledger: Ledger, mac: Mac): Lease | undefined =>
  ledger.containersOfMac(mac)[0] ?? ledger.heldByGuest(mac)[0];

function isVouched({ table, additional, options }: Model, port: number, mac: Mac): boolean {
  const first = table.occupant(port)?.first;
  if (first !== undefined && additional.firstOf(mac) === first) return true;
  if (first !== undefined && options.ledger.vms.ofMac(mac)?.macs.includes(first) === true)
    return true;
  const named = vmOfTap(table.facts(port)?.name ?? "");
  return (
    named !== undefined && leaseOf(options.ledger, mac)?.cocoon?.id.startsWith(named.id) === true
  );
}

/** A Firecracker clone starts with the MAC of its snapshot. The tap's name shows that it is another VM. */
function isOfOtherVm({ table, options }: Model, port: number, mac: Mac): boolean {
  const { ledger } = options;
  const { cocoon, sequence = 0 } = leaseOf(ledger, mac) ?? {};
  if (cocoon === undefined || table.holder(mac) !== undefined) return false;
  const isNewer = (other: Lease): boolean =>
    other.cocoon?.nic === cocoon.nic && other.mac !== mac && other.sequence > sequence;
  const listed = ledger.heldByVm(cocoon.id).some(isNewer) ? undefined : options.cocoon.find(cocoon);
  const named = vmOfTap(table.facts(port)?.name ?? "");
  return named !== undefined && listed?.id.startsWith(named.id) === false;
}
