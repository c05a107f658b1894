// Ledger records as rows: parts in fixed places, which are shorter than named ones and quicker to read.

import type { Ip, Mac } from "#core/address/address.ts";
import { ABSENCE_STATES, type Absence } from "#core/ledger/absence.ts";
import type {
  Attachment,
  CocoonVm,
  Dhcp6Grant,
  GuestDetails,
  Lease,
  Owner,
  OwnerKey,
} from "#core/ledger/lease.ts";
import type { LedgerRecord } from "#core/ledger/record.ts";
import type { Millis } from "#core/time.ts";
import {
  boottime,
  ip,
  leaseStates,
  mac,
  number,
  oneOf,
  refuse,
  text,
  total,
} from "./record-part.ts";
import { cursorRow, readCursor } from "./cursor-row.ts";

const ownerKinds = ["container", "guest", "found"];
const metaNames = ["sequence", "mirror", "boot", "policies"] as const;

/** The record's parts; JSON writes an absent one as `null`. */
export function rowOf(record: LedgerRecord): readonly unknown[] {
  switch (record.kind) {
    case "lease":
      return leaseRow(record.lease);
    case "tombstone": {
      const { key, stamp, until } = record.tombstone;
      return [key, stamp.bootId, stamp.boottime, until];
    }
    case "affinity":
      return [record.affinity.mac, record.affinity.ip, record.affinity.at];
    case "cursor":
    case "reservation":
    case "vm":
      return cursorRow(record);
    case "meta":
      return [record.meta.name, record.meta.value];
    default:
      return record satisfies never;
  }
}

/** The record of that kind, or `undefined` when the row (with its version before the parts) is none. */
export const readRow = (kind: string, row: readonly unknown[]): LedgerRecord | undefined =>
  total(() => readRecord(kind, row));

function readRecord(kind: string, row: readonly unknown[]): LedgerRecord {
  if (kind === "lease") return { kind, lease: readLease(row) };
  const [, first, second, third, fourth] = row;
  switch (kind) {
    case "tombstone": {
      const stamp = { bootId: text(second), boottime: boottime(third) };
      return { kind, tombstone: { key: readOwnerKey(first), stamp, until: number(fourth) } };
    }
    case "affinity":
      return { kind, affinity: { mac: mac(first), ip: ip(second), at: number(third) } };
    case "cursor":
      return readCursor(row);
    case "meta":
      return { kind, meta: { name: oneOf(first, metaNames), value: text(second) } };
    default:
      return refuse();
  }
}

function readOwnerKey(value: unknown): OwnerKey {
  const key = text(value);
  return ownerKinds.includes(key.slice(0, key.indexOf(" "))) ? (key as OwnerKey) : refuse();
}

function leaseRow(lease: Lease): readonly unknown[] {
  const { owner, attachment, guest, cocoon, adopted, dhcp6, absence } = lease;
  const row: unknown[] = [
    lease.ip,
    lease.pool,
    lease.state,
    lease.sequence,
    lease.since,
    lease.routed,
    lease.until,
    lease.provisional,
    lease.set,
    lease.mac,
    lease.sticky,
    owner === undefined ? undefined : ownerRow(owner),
    attachment === undefined ? undefined : attachmentRow(attachment),
    guest === undefined ? undefined : [guest.hostname, guest.clientId, guest.vmID],
  ];
  // Older releases ignore further parts.
  const further = [
    cocoon && [cocoon.id, cocoon.name, cocoon.nic],
    adopted,
    dhcp6 && [dhcp6.duration, dhcp6.isAlone],
    absence && [absence.state, absence.since],
    lease.endsWithPort,
  ];
  row.push(...further.slice(0, further.findLastIndex((part) => part !== undefined) + 1));
  return row;
}

function ownerRow(owner: Owner): readonly unknown[] {
  switch (owner.kind) {
    case "container":
      return [owner.kind, owner.network, owner.containerId, owner.ifname];
    case "guest":
      return [owner.kind, owner.mac];
    case "found":
      return [owner.kind, owner.evidence];
    default:
      return owner satisfies never;
  }
}

const attachmentRow = ({ netns, identity, stamp, ...pod }: Attachment): readonly unknown[] => [
  netns,
  identity?.dev,
  identity?.ino,
  stamp.bootId,
  stamp.boottime,
  pod.podNamespace,
  pod.podName,
  pod.podUid,
];

type Mutable<Type> = { -readonly [Key in keyof Type]: Type[Key] };

/** Every part that any lease may have. */
interface Parts {
  ip: Ip;
  pool: string;
  state: Lease["state"];
  sequence: number;
  since: Millis;
  routed: boolean;
  until?: Millis;
  provisional?: true;
  set?: number;
  mac?: Mac;
  sticky?: string;
  owner?: Owner;
  attachment?: Attachment;
  guest?: GuestDetails;
  cocoon?: CocoonVm;
  adopted?: true;
  dhcp6?: Dhcp6Grant;
  absence?: Absence;
  endsWithPort?: true;
}

/** Texts that most leases have in common, each in memory once instead of in each of tens of thousands of leases. */
class CommonText {
  #last = "";

  /** The same text, and the very one that came before if that says the same. */
  of(text: string): string {
    if (text !== this.#last) this.#last = text;
    return this.#last;
  }
}
const pools = new CommonText();
const networks = new CommonText();
const ifnames = new CommonText();
const devices = new CommonText();
const bootIds = new CommonText();

/** In the order of {@link leaseRow}. Parts are assigned one by one where they are there: an absent part has no key. */
function readLease(row: readonly unknown[]): Lease {
  const lease: Parts = {
    ip: ip(row[1]),
    pool: pools.of(text(row[2])),
    state: oneOf(row[3], leaseStates),
    sequence: number(row[4]),
    since: number(row[5]),
    routed: oneOf(row[6], [true, false]),
  };
  if (row[7] !== null) lease.until = number(row[7]);
  if (row[8] !== null) lease.provisional = oneOf(row[8], [true] as const);
  if (row[9] !== null) lease.set = number(row[9]);
  if (row[10] !== null) lease.mac = mac(row[10]);
  if (row[11] !== null) lease.sticky = text(row[11]);
  if (row[12] !== null) lease.owner = readOwner(parts(row[12]));
  if (row[13] !== null) lease.attachment = readAttachment(parts(row[13]));
  if (row[14] !== null) lease.guest = readGuest(parts(row[14]));
  if ((row[15] ?? null) !== null) lease.cocoon = readVm(parts(row[15]));
  if ((row[16] ?? null) !== null) lease.adopted = oneOf(row[16], [true] as const);
  if ((row[17] ?? null) !== null) lease.dhcp6 = readGrant(parts(row[17]));
  if ((row[18] ?? null) !== null) lease.absence = readAbsence(parts(row[18]));
  if ((row[19] ?? null) !== null) lease.endsWithPort = oneOf(row[19], [true] as const);
  return isLease(lease) ? lease : refuse();
}

/** Whether the parts belong together: those of a container, a guest, an address found in use, or one that rests. */
function isLease(lease: Parts): lease is Parts & Lease {
  const { owner, until, guest, attachment, set } = lease;
  const hasContainerParts = attachment !== undefined && set !== undefined;
  const hasNoContainerPart =
    attachment === undefined && set === undefined && lease.provisional === undefined;
  if (lease.state !== "leased")
    return hasNoContainerPart && until !== undefined && guest === undefined && !lease.routed;
  switch (owner?.kind) {
    case "container":
      return hasContainerParts && until === undefined && guest === undefined;
    case "guest":
      return hasNoContainerPart && until !== undefined && lease.mac !== undefined;
    case "found":
      return hasNoContainerPart && until === undefined && guest === undefined;
    case undefined:
      return false;
    default:
      return owner satisfies undefined;
  }
}

function readOwner([kind, first, second, third]: readonly unknown[]): Owner {
  switch (kind) {
    case "container":
      return {
        kind,
        network: networks.of(text(first)),
        containerId: text(second),
        ifname: ifnames.of(text(third)),
      };
    case "guest":
      return { kind, mac: mac(first) };
    case "found":
      return { kind, evidence: text(first) };
    default:
      return refuse();
  }
}

function readAttachment(row: readonly unknown[]): Attachment {
  const [path, dev, ino, bootId, since, podNamespace, podName, podUid] = row;
  const netns = text(path);
  const stamp = { bootId: bootIds.of(text(bootId)), boottime: boottime(since) };
  const attachment: Mutable<Attachment> =
    dev === null && ino === null
      ? { netns, stamp }
      : { netns, stamp, identity: { dev: devices.of(text(dev)), ino: text(ino) } };
  if (podNamespace !== null) attachment.podNamespace = text(podNamespace);
  if (podName !== null) attachment.podName = text(podName);
  if (podUid !== null) attachment.podUid = text(podUid);
  return attachment;
}

function readGuest([hostname, clientId, vmID = null]: readonly unknown[]): GuestDetails {
  const guest: Mutable<GuestDetails> = {};
  if (hostname !== null) guest.hostname = text(hostname);
  if (clientId !== null) guest.clientId = text(clientId);
  if (vmID !== null) guest.vmID = text(vmID);
  return guest;
}

const readVm = ([id, name, nic]: readonly unknown[]): CocoonVm => ({
  id: text(id),
  name: text(name),
  nic: number(nic),
});

const readGrant = ([duration, isAlone]: readonly unknown[]): Dhcp6Grant => ({
  duration: number(duration),
  isAlone: oneOf(isAlone, [true, false]),
});

const readAbsence = ([state, since]: readonly unknown[]): Absence => ({
  state: oneOf(state, ABSENCE_STATES),
  since: number(since),
});

function parts(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : refuse();
}
