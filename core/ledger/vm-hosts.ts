// The entries of the hosts file: each trusted VM name with the address of the VM's first interface.

import { type Ip, type Mac, ipFamily } from "#core/address/address.ts";
import type { Lease } from "./lease.ts";
import type { Ledger } from "./ledger.ts";
import type { Change, LedgerRecord } from "./record.ts";
import type { Reservation } from "./reservations.ts";
import { vmNameOf } from "./vm.ts";

export interface VmHosts {
  /** Sorted by name. */
  readonly entries: readonly { readonly name: string; readonly ip: Ip }[];
  /** Host names that more than one VM has. DNS ignores letter case. */
  readonly colliding: readonly string[];
}

/** RFC 1123 2.1. A name that reads as an address, or `localhost`, would mislead resolvers. */
const isHostName = (name: string): boolean =>
  name.length <= 253 &&
  !/^([0-9.]+|localhost)$/i.test(name) &&
  name.split(".").every((label) => /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/i.test(label));

/** The name itself if it is a host name. Otherwise one label: `shop_db` becomes `shop-db`, and `7` becomes `vm-7`. */
export function hostNameOf(name: string): string {
  if (isHostName(name)) return name;
  const label = name
    .normalize("NFKD")
    .replaceAll(/\p{M}/gu, "")
    .replaceAll(/[^\x20-\x7e]/gu, (letter) => `-${letter.codePointAt(0)?.toString(16)}-`)
    .replaceAll(/[^a-z0-9]+/gi, "-")
    .replace(/^-/, "");
  const cut = (text: string): string => text.slice(0, 63).replace(/-$/, "");
  return isHostName(cut(label)) ? cut(label) : cut(`vm-${label}`);
}

/** The name that DHCP sends to the MAC: the operator's or Cocoon's. */
export function trustedHostName(ledger: Ledger, mac: Mac): string | undefined {
  const lease = ledger.containersOfMac(mac)[0] ?? ledger.heldByGuest(mac)[0];
  const name = ledger.vms.ofMac(mac)?.name ?? (lease && vmNameOf(lease));
  return name === undefined ? undefined : hostNameOf(name);
}

interface Candidate {
  /** The VM's name, from which `name` may be derived. */
  readonly given: string;
  readonly name: string;
  readonly ip: Ip;
}

/** The entries of one ledger. It reads only the named leases and the VM records; a host name that a guest sent is in neither. */
export class VmHostTable {
  readonly #ledger: Ledger;
  /** By host name in lower case. */
  readonly #candidates = new Map<string, readonly Candidate[]>();
  /** The VM names to read again. Undefined: all of them. */
  #outdated: Set<string> | undefined;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** Takes the changes of a commit together with their inverses. Returns whether an entry may have changed. */
  follow(changes: readonly Change[]): boolean {
    for (const change of changes)
      for (const name of change.op === "put" ? namesOf(this.#ledger, change.record) : [])
        if (name !== undefined) this.#outdated?.add(name);
    return this.#outdated?.size !== 0;
  }

  /** The next `read` reads every name. */
  forget(): void {
    this.#outdated = undefined;
  }

  read(): VmHosts {
    const ledger = this.#ledger;
    if (this.#outdated === undefined) this.#candidates.clear();
    const names =
      this.#outdated ??
      new Set([...ledger.names.named(), ...Array.from(ledger.vms.all(), (vm) => vm.name)]);
    for (const given of names) this.#update(given);
    this.#outdated = new Set();
    const entries: { name: string; ip: Ip }[] = [];
    const colliding: string[] = [];
    for (const [key, group] of this.#candidates) {
      if (group.length > 1) colliding.push(key);
      // A derived name never displaces a VM that was given that name.
      const owners = group.length === 1 ? group : group.filter(({ given, name }) => given === name);
      const [owner] = owners;
      if (owner !== undefined && owners.length === 1)
        entries.push({ name: owner.name, ip: owner.ip });
    }
    return {
      entries: entries.toSorted((one, other) => (one.name < other.name ? -1 : 1)),
      colliding: colliding.toSorted(),
    };
  }

  #update(given: string): void {
    const name = hostNameOf(given);
    const key = name.toLowerCase();
    const group = [
      ...(this.#candidates.get(key) ?? []).filter((other) => other.given !== given),
      ...addressesOf(this.#ledger, given).map((ip) => ({ given, name, ip })),
    ];
    if (group.length === 0) this.#candidates.delete(key);
    else this.#candidates.set(key, group);
  }
}

/** The VM names for which `addressesOf` reads this record. */
function namesOf(ledger: Ledger, record: LedgerRecord): readonly (string | undefined)[] {
  const ofMac = (mac: Mac | undefined): string | undefined => mac && ledger.vms.ofMac(mac)?.name;
  const ofHolder = ({ holder }: Reservation): string | undefined =>
    holder.kind === "mac" ? ofMac(holder.name) : holder.name;
  if (record.kind === "vm") return [record.vm.name];
  if (record.kind === "reservation") return [ofHolder(record.reservation)];
  if (record.kind !== "lease") return [];
  const { ip, mac, owner } = record.lease;
  const reservation = ledger.reservations.at(ip);
  return [
    vmNameOf(record.lease),
    ofMac(mac),
    ofMac(owner?.kind === "guest" ? owner.mac : undefined),
    reservation && ofHolder(reservation),
  ];
}

/** One address for each VM that has the name. */
function addressesOf(ledger: Ledger, name: string): readonly Ip[] {
  const macs = ledger.vms.get(name)?.macs ?? [];
  const own = macs.flatMap((mac) => [...ledger.containersOfMac(mac), ...ledger.heldByGuest(mac)]);
  const others = ledger.names
    .ofName(name)
    .filter((lease) => isFirstInterface(lease) && !own.some((one) => vmOf(one) === vmOf(lease)));
  // A VM's later leases are those of further MACs.
  const oldest = Map.groupBy(
    others.toSorted((a, b) => a.sequence - b.sequence),
    vmOf,
  );
  const reserved = macs.map((mac) => ledger.reservations.of({ kind: "mac", name: mac }));
  const byName = macs.length > 0 ? ledger.reservations.of({ kind: "vm", name }) : undefined;
  // A VM with a static address may not have sent anything yet.
  const idle = [reserved[0], byName].find((one) => one && ledger.lease(one.ip)?.state !== "leased");
  const recorded = own.find(({ ip }) => ipFamily(ip) === 4) ?? idle;
  return [recorded, ...Array.from(oldest.values(), ([first]) => first)].flatMap(
    (one) => one?.ip ?? [],
  );
}

const isFirstInterface = ({ ip, cocoon, guest }: Lease): boolean =>
  ipFamily(ip) === 4 && (guest?.vmID !== undefined || cocoon?.nic === 0);

const vmOf = ({ cocoon, mac, ip }: Lease): string => cocoon?.id ?? mac ?? ip;
