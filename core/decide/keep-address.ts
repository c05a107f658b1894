// Whether a node keeps an address that another node asks for.

import type { Ip, Mac } from "#core/address/address.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { describeHolder } from "#core/ledger/reservations.ts";
import { isStatic } from "#core/ledger/static-lease.ts";

/** Why a broker asks for an address. An operator's `move` has none of these, and needs no proof. */
export interface Claim {
  /** A VM with this MAC has appeared there. Anybody can send with a MAC. */
  readonly follows?: Mac | undefined;
  /** When it appeared, on the wall clock. */
  readonly seen?: number | undefined;
  /** The host says that a VM of this name starts there. */
  readonly wakes?: string | undefined;
  /** That VM's MAC or Cocoon ID. */
  readonly wakesAs?: string | undefined;
  /** The runtime attaches the Cocoon VM of this ID there. */
  readonly restarts?: string | undefined;
  /** The node that has the address returns it to its block. */
  readonly unused?: boolean | undefined;
}

export const isClaimed = ({ follows, wakes, restarts, unused }: Claim): boolean =>
  (follows ?? wakes ?? restarts ?? unused) !== undefined;

/** Whether the address is leased or reserved for this MAC, Cocoon ID or VM name. */
export function isHeldFor(ledger: Ledger, ip: Ip, holder: string): boolean {
  const owner = ledger.lease(ip)?.owner;
  if (owner?.kind === "guest" && owner.mac === holder) return true;
  if (owner?.kind === "container" && owner.containerId === holder) return true;
  return ledger.reservations.at(ip)?.holder.name === holder;
}

/** What the bridge knows about the address's last holder. */
export interface HolderFacts {
  readonly hasPort: boolean;
  /** Its port went a moment ago. */
  readonly hasJustLeft: boolean;
  /** The new node takes the reservation too. An earlier release does not. */
  readonly isCarried?: boolean;
}

/** Undefined where the address may go. */
export function reasonToKeep(
  ledger: Ledger,
  ip: Ip,
  claim: Claim & { readonly orphan?: string | undefined },
  facts: HolderFacts,
): string | undefined {
  const [lease, reservation] = [ledger.lease(ip), ledger.reservations.at(ip)];
  if (claim.unused === true)
    return (lease ?? reservation ?? ledger.offer(ip)) === undefined
      ? undefined
      : "it is in use again";
  if (lease?.state === "quarantined")
    return "it is in quarantine, because another host was seen using it";
  if (reservation?.holder.kind === "floating") return "it floats between VMs of that node";
  const isLocal = reservation !== undefined && reservation.cluster !== true;
  if (isLocal && facts.isCarried !== true && (lease?.state !== "leased" || isStatic(lease)))
    return `it is reserved for ${describeHolder(reservation.holder)}, and the new node runs an earlier release that cannot take the reservation: upgrade that node, or migrate the VM back`;
  // The address has returned here from a dead node, and its VM starts on a third one.
  const isOrphan = claim.orphan !== undefined && isHeldFor(ledger, ip, claim.orphan);
  const isNamed = isOrphan || (!isLocal && reservation?.holder.name === claim.wakes);
  if (claim.wakes !== undefined && !isNamed)
    return `it is not reserved for VM ${claim.wakes} in the cluster`;
  if (claim.wakes !== undefined && lease?.state !== "leased" && ledger.offer(ip) !== undefined)
    return "its VM is starting there";
  return isClaimed(claim) ? unproven(lease, claim, facts) : undefined;
}

function unproven(
  lease: Lease | undefined,
  { follows, restarts }: Claim,
  { hasPort, hasJustLeft }: HolderFacts,
): string | undefined {
  const owner = lease?.owner;
  if (follows !== undefined && (owner?.kind !== "guest" || owner.mac !== follows))
    return `it is not the address of ${follows}`;
  if (restarts !== undefined && (owner?.kind !== "container" || owner.containerId !== restarts))
    return `it is not the address of VM ${restarts}`;
  if (owner?.kind === "found" && lease?.state === "leased") return "an unknown host uses it";
  if (hasPort)
    return `${follows ?? "its VM"} is still there, or a paused source QEMU keeps its tap`;
  return follows === undefined || hasJustLeft
    ? undefined
    : `${follows} has not just left: a stopped VM's address needs cocoon-net move`;
}
