// Whether a lease still has its holder, judged by what the machine shows: pure, so that every case has its row in a test.

import type { Ip } from "#core/address/address.ts";
import type { Finding } from "#core/events.ts";
import { type Attachment, type Lease, showsUse } from "#core/ledger/lease.ts";
import { isProbe } from "#core/ledger/probe.ts";
import { WAS_FLOATING } from "#core/ledger/static-lease.ts";
import { isCocoonVm, isFoundInNamespace } from "#core/ledger/vm.ts";
import {
  FOUND_GRACE,
  GONE_GRACE,
  PROBE_GRACE,
  PROVISIONAL_GRACE,
  SECOND_LOOK,
} from "#core/limits.ts";
import type { NamespaceState, Sighting } from "#core/ports.ts";
import { type Millis, isOlder } from "#core/time.ts";

/**
 * Leases that can be judged: containers' and those of addresses that were found in use. Guests' end with their time. A Cocoon
 * VM has no namespace while it is stopped and may be silent while it runs, so no evidence ends its lease.
 */
export const isJudged = (lease: Lease): boolean =>
  lease.state === "leased" && lease.owner.kind !== "guest" && !isCocoonVm(lease);

/** From when on evidence against the lease counts. */
export function judgedFrom(lease: Lease): Millis {
  const { owner, since } = lease;
  if (isProbe(lease) || (owner?.kind === "found" && owner.evidence === WAS_FLOATING)) return since;
  // A pod has no DHCP lease to wait for.
  if (isFoundInNamespace(lease)) return since;
  return since + (owner?.kind === "found" ? FOUND_GRACE : PROVISIONAL_GRACE);
}

/** How long after the first look that spoke against the lease another one ends it. */
export function lastsFor(lease: Lease, finding: Finding): Millis {
  if (isProbe(lease)) return PROBE_GRACE;
  return lease.provisional === true || finding === "earlier-boot" || finding === "silent"
    ? SECOND_LOOK
    : GONE_GRACE;
}

/** Namespaces end with their boot; one with the same path and inode is another's. A plugin may not know its boot. */
export const isOfEarlierBoot = ({ stamp }: Attachment, bootId: string): boolean =>
  stamp.bootId !== "" && stamp.bootId !== bootId;

/** The newest confirmed lease of each pod, and the newest of each namespace: they speak against older ones of other containers. */
export interface Rivals {
  readonly pods: ReadonlyMap<string, Lease>;
  readonly namespaces: ReadonlyMap<string, Lease>;
}

export function rivalsOf(leases: readonly Lease[], bootId: string): Rivals {
  const pods = new Map<string, Lease>();
  const namespaces = new Map<string, Lease>();
  for (const lease of leases) {
    const { attachment } = lease;
    if (attachment === undefined || isOfEarlierBoot(attachment, bootId)) continue;
    keepNewer(namespaces, namespaceKey(attachment), lease, bootId);
    if (lease.provisional !== true) keepNewer(pods, attachment.podUid, lease, bootId);
  }
  return { pods, namespaces };
}

/** The confirmed lease of a newer sandbox of the same pod, if there is one. A pod has one sandbox at a time. */
export const successorOf = (lease: Lease, { pods }: Rivals, bootId: string): Lease | undefined =>
  rivalOf(lease, pods.get(lease.attachment?.podUid ?? ""), bootId);

/** Whether the namespace's path and inode were given to a container that came later. */
export const isOvertaken = (lease: Lease, { namespaces }: Rivals, bootId: string): boolean =>
  rivalOf(lease, namespaces.get(namespaceKey(lease.attachment) ?? ""), bootId) !== undefined;

/** What the state of its namespace, and whether the successor of its pod is up, say against the lease. */
export function findingOf(
  namespace: NamespaceState,
  { routed }: Lease,
  { overtaken, superseded }: { readonly overtaken: boolean; readonly superseded: boolean },
): Finding | undefined {
  if (namespace === "absent") return "namespace-gone";
  if (superseded) return "superseded";
  // Only an address on our bridge must have a link of ours; where another plugin's link leads is not for us to know.
  if (overtaken || (namespace === "unlinked" && routed)) return "namespace-reused";
  return undefined;
}

function rivalOf(lease: Lease, other: Lease | undefined, bootId: string): Lease | undefined {
  if (other === undefined || lease.owner?.kind !== "container") return undefined;
  if (other.owner?.kind !== "container" || other.owner.containerId === lease.owner.containerId)
    return undefined;
  return isNewer(other, lease, bootId) ? other : undefined;
}

function keepNewer(
  map: Map<string, Lease>,
  key: string | undefined,
  lease: Lease,
  bootId: string,
): void {
  if (key === undefined || key === "") return;
  const before = map.get(key);
  if (before === undefined || isNewer(lease, before, bootId)) map.set(key, lease);
}

function isNewer(one: Lease, other: Lease, bootId: string): boolean {
  const [a, b] = [one.attachment?.stamp, other.attachment?.stamp];
  return a !== undefined && b !== undefined && isOlder(b, a, bootId);
}

function namespaceKey(attachment: Attachment | undefined): string | undefined {
  const { netns, identity } = attachment ?? {};
  return identity === undefined ? undefined : `${identity.dev} ${identity.ino} ${netns}`;
}

/**
 * Addresses with which processes live, as {@link showsUse} says. Our own route is never evidence: it stands because of the lease
 * that is judged.
 */
export const addressesLived = (
  sightings: readonly Sighting[],
  leaseOf: (ip: Ip) => Lease | undefined,
): ReadonlySet<Ip> =>
  new Set(
    sightings.flatMap((seen) =>
      seen.evidence === "namespace" && showsUse(seen, leaseOf(seen.ip)) ? [seen.ip] : [],
    ),
  );
