// What the cluster sees of this node's leases: the store follows the ledger, always behind it and never in its way.

import { randomUUID } from "node:crypto";
import type { Ip } from "#core/address/address.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError } from "#core/errors.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import { type Lease, type Owner, describeOwner, isOfContainer } from "#core/ledger/lease.ts";
import { isCocoonVm } from "#core/ledger/vm.ts";
import { assignedNameOf } from "#core/ledger/lease-name.ts";
import { type Change, ipOfKey } from "#core/ledger/record.ts";
import { STATIC_POOL } from "#core/ledger/static-hosts.ts";
import { NODE_POOL, isOfPool } from "#core/space/pool.ts";
import type { Millis } from "#core/time.ts";
import type { Keys } from "#cluster/keys.ts";
import { readWithin } from "#cluster/read-addresses.ts";
import { type AddressRecord, readAddress } from "#cluster/records.ts";
import type { Member } from "#cluster/registration.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { type KeyChange, MAX_OPERATIONS, type Store } from "#cluster/store.ts";
import { removeStaleRecords } from "./stale-records.ts";
import { type Difference, differenceOf } from "./store-difference.ts";

/** A renewal that moves the end by less than this part of what was left is not worth a write. */
const WORTHWHILE = 0.25;

export interface LeaseMirrorOptions {
  readonly ledger: Pick<Ledger, "lease" | "leases" | "isWithheld">;
  readonly node: string;
  /**
   * Only its addresses are followed: the ranges of a network's conf have no end that memory would stand, and what the node has
   * lost is for its new owner to write.
   */
  readonly pool: Pool;
  readonly now: () => Millis;
  /** How far the wall clock is ahead of the ledger's. */
  readonly ahead: () => Millis;
  /** Told of each address of which the store had something else than the ledger, although nothing was due to be written. */
  readonly differed: (ip: Ip, difference: Difference) => void;
}

/** A lease as the store has it, and its end in our own time. */
interface Mirrored {
  readonly text: string;
  readonly until: Millis | undefined;
}

export class LeaseMirror {
  readonly #options: LeaseMirrorOptions;
  /** What the store has of our block, as far as we know; undefined until it was read. */
  #mirrored: Map<Ip, Mirrored> | undefined;
  /** What it had when we last knew: an address that is missing now was lost there. */
  #lastKnown: ReadonlyMap<Ip, Mirrored> = new Map();
  /** False until the store was first read. An earlier broker may have ended before it wrote its last changes. */
  #isCompared = false;
  readonly #changed = new Set<Ip>();
  /** Taken out of {@link #changed} for a write that is under way. */
  #writing: readonly Ip[] = [];
  #behindSince: Millis | undefined;
  #longestLag: Millis = 0;
  /** The pool's ranges when records outside them were last removed. */
  #swept: Pool["sets"] | undefined;

  constructor(options: LeaseMirrorOptions) {
    this.#options = options;
  }

  /** Addresses of which the store may not know the newest yet. */
  get unsynced(): number {
    const unconfirmed = this.#isCompared
      ? this.#writing
      : Array.from(this.#options.ledger.leases(), ({ ip }) => ip).filter((ip) => this.expects(ip));
    return this.#changed.size + unconfirmed.filter((ip) => !this.#changed.has(ip)).length;
  }

  /** For how long the store has not had everything. */
  get lag(): Millis {
    return this.#behindSince === undefined ? 0 : this.#options.now() - this.#behindSince;
  }

  /** Since the last {@link lagTold}. */
  get longestLag(): Millis {
    return Math.max(this.#longestLag, this.lag);
  }

  lagTold(): void {
    this.#longestLag = 0;
  }

  /** Told of every commit. */
  note(changes: readonly Change[]): void {
    for (const change of changes) {
      const ip = change.op === "delete" ? ipOfKey(change.key) : leaseIn(change)?.ip;
      if (ip !== undefined && this.#covers(ip)) this.#changed.add(ip);
    }
    if (this.#changed.size > 0) this.#behindSince ??= this.#options.now();
  }

  /** The node was registered anew, or a write may have been made: what the store has is read before the next write. */
  restart(): void {
    this.#lastKnown = this.#mirrored ?? this.#lastKnown;
    this.#mirrored = undefined;
    this.#swept = undefined;
  }

  /** Whether the store should have a record of this address. */
  expects(ip: Ip): boolean {
    return this.#covers(ip) && isCopied(this.#options.ledger.lease(ip));
  }

  #covers(ip: Ip): boolean {
    const { ledger, pool } = this.#options;
    return isOfPool(pool, ip) || ledger.lease(ip)?.pool === STATIC_POOL;
  }

  /** Brings the store up to date. Throws what the store throws, and `stale-call` when the node is no longer this member. */
  async flush(central: CentralStore, member: Member): Promise<void> {
    const { store, keys } = central;
    const mirrored = (this.#mirrored ??= await this.#read(central, member));
    while (this.#changed.size > 0) {
      const begun = this.#options.now();
      const ips = [...this.#changed].slice(0, MAX_OPERATIONS);
      for (const ip of ips) this.#changed.delete(ip);
      this.#writing = ips;
      try {
        await this.#write(store, keys, member, ips, mirrored);
      } catch (thrown) {
        for (const ip of ips) this.#changed.add(ip);
        this.restart();
        throw thrown;
      } finally {
        this.#writing = [];
      }
      this.#longestLag = this.longestLag;
      this.#behindSince = this.#changed.size === 0 ? undefined : begun;
    }
    const { node, pool } = this.#options;
    const { sets } = pool;
    if (this.#swept === sets) return;
    const outside = [...mirrored.keys()].filter((ip) => !this.#covers(ip));
    await removeStaleRecords(central, { ...member, node }, outside);
    for (const ip of outside) mirrored.delete(ip);
    if (this.#mirrored === mirrored) this.#swept = sets;
  }

  async #write(
    store: Store,
    keys: Keys,
    { fence, epoch }: Member,
    ips: readonly Ip[],
    mirrored: Map<Ip, Mirrored>,
  ): Promise<void> {
    const wanted = ips
      // Two nodes with one block would delete each other's records without end.
      .filter((ip) => this.#covers(ip) && !this.#options.ledger.isWithheld(ip))
      .map((ip) => [ip, this.#wanted(ip, epoch, mirrored.get(ip))] as const)
      .filter(([ip, next]) => next?.text !== mirrored.get(ip)?.text);
    if (wanted.length === 0) return;
    const changes = wanted.map(([ip, next]): KeyChange => {
      const key = keys.pool(ip);
      return next === undefined ? { key } : { key, value: next.text };
    });
    const outcome = await store.transaction({ id: randomUUID(), conditions: [fence], changes });
    if (!outcome.made)
      throw new BrokerError("stale-call", `${this.#options.node} is no longer member ${epoch}`, {
        hint: "it registers again by itself",
      });
    for (const [ip, next] of wanted)
      if (next === undefined) mirrored.delete(ip);
      else mirrored.set(ip, next);
  }

  #wanted(ip: Ip, epoch: number, before: Mirrored | undefined): Mirrored | undefined {
    const lease = this.#options.ledger.lease(ip);
    if (lease === undefined || !isCopied(lease)) return undefined;
    const { until } = lease;
    const now = this.#options.now();
    const isNear =
      until !== undefined &&
      before?.until !== undefined &&
      Math.abs(until - before.until) < WORTHWHILE * (until - now);
    const told = isNear ? before.until : until;
    return { text: JSON.stringify(this.#record(lease, epoch, told)), until: told };
  }

  #record(lease: Lease, epoch: number, until: Millis | undefined): AddressRecord {
    const ahead = this.#options.ahead();
    const time = (at: Millis | undefined) =>
      at === undefined ? "" : new Date(at + ahead).toISOString();
    return {
      node: this.#options.node,
      epoch,
      state: lease.state,
      holder: holderOf(lease.owner),
      // Not the DHCP host name, which a guest could change to flood the store.
      name: assignedNameOf(lease),
      holderKind: lease.owner?.kind,
      mac: lease.mac ?? "",
      expiry: time(until),
      since: time(lease.since),
      vmID: lease.attachment?.podUid ?? lease.guest?.vmID ?? "",
      ...(lease.sticky === undefined ? {} : { sticky: lease.sticky }),
      cocoon: lease.cocoon,
      policy: lease.policy,
      attached: attachedOf(lease),
    };
  }

  #untilIn(text: string): Millis | undefined {
    const read = readAddress(text);
    const until = "value" in read ? Date.parse(read.value.expiry) : Number.NaN;
    return Number.isNaN(until) ? undefined : until - this.#options.ahead();
  }

  async #read(central: CentralStore, { epoch, found = [] }: Member): Promise<Map<Ip, Mirrored>> {
    const { ledger, pool } = this.#options;
    const mirrored = new Map<Ip, Mirrored>();
    for (const { key, value } of await readWithin(central, [...subnetsOf(pool), ...found])) {
      const ip = central.keys.addressIn(key);
      if (ip !== undefined) mirrored.set(ip, { text: value, until: this.#untilIn(value) });
    }
    // Everything is compared; only what differs is written.
    const all = new Set([...mirrored.keys(), ...Array.from(ledger.leases(), ({ ip }) => ip)]);
    for (const ip of all) {
      if (!this.#covers(ip) || ledger.isWithheld(ip)) continue;
      if (!this.#changed.has(ip)) this.#compare(ip, epoch, mirrored);
      this.#changed.add(ip);
    }
    this.#lastKnown = new Map();
    this.#isCompared = true;
    return mirrored;
  }

  #compare(ip: Ip, epoch: number, mirrored: ReadonlyMap<Ip, Mirrored>): void {
    const stored = mirrored.get(ip)?.text;
    // What the store was never told of is not missing there.
    if (stored === undefined && !this.#lastKnown.has(ip)) return;
    const difference = differenceOf(stored, this.#wanted(ip, epoch, undefined)?.text);
    if (difference !== undefined) this.#options.differed(ip, difference);
  }
}

/** A static host's record goes when its lease ends, because the address is not covered after it has cooled. */
const isCopied = (lease: Lease | undefined): boolean =>
  lease?.pool === NODE_POOL || (lease?.pool === STATIC_POOL && lease.state === "leased");

const subnetsOf = ({ sets }: Pool): readonly Prefix[] => [
  ...new Map(sets.flat().map(({ subnet }) => [formatPrefix(subnet), subnet])).values(),
];

const leaseIn = (change: Change & { readonly op: "put" }): Lease | undefined =>
  change.record.kind === "lease" ? change.record.lease : undefined;

function attachedOf(lease: Lease): AddressRecord["attached"] {
  if (!isOfContainer(lease) || !isCocoonVm(lease)) return undefined;
  const { network, containerId, ifname } = lease.owner;
  return { network, containerId, ifname, netns: lease.attachment.netns };
}

/** The store's wording differs from the API's for a found address, and for none. */
function holderOf(owner: Owner | undefined): string {
  if (owner === undefined) return "";
  return owner.kind === "found" ? `found by its ${owner.evidence}` : describeOwner(owner);
}
