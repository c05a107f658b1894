// The state machine of bridge ports: which MAC is on which port. Only facts that the host controls take a MAC from a port.

import type { Mac } from "#core/address/address.ts";
import type { Millis } from "#core/time.ts";

/** What the host knows about a port. A VM can change none of it. */
export interface PortFacts {
  readonly index: number;
  readonly name: string;
  readonly onBridge: boolean;
  readonly carrier: boolean;
  /** How often the carrier has risen. Each rise may be another VM. */
  readonly epoch: number;
  /** The MAC of a veth's other end. */
  readonly peer?: Mac | undefined;
}

/** The VM on a port, identified by the first MAC that it used. */
export interface Occupant {
  readonly first: Mac;
  /** The port's epoch in which the VM was last seen. */
  readonly epoch: number;
}

/**
 * A placed MAC is in one of three states. Present: its port has had carrier since its VM was last seen there.
 * Absent: the carrier fell. Departed: the port vanished or has another VM.
 */
export interface Placement {
  readonly port: number;
  /** The first MAC of the VM that used this MAC. */
  readonly first: Mac;
  readonly departedAt?: Millis | undefined;
}

export interface MacEvidence {
  /** The MAC holds an address. */
  readonly known: boolean;
  /** The VM manager's record puts the MAC on this port. */
  readonly vouched: boolean;
}

export type PortVerdict =
  | { readonly kind: "first" | "additional" }
  | {
      readonly kind: "refused";
      readonly reason: "no-port" | "mac-in-use" | "mac-known" | "mac-foreign";
    };

export class PortTable {
  /** MACs and ports whose state may have changed. The caller empties both sets. */
  readonly changed = { macs: new Set<Mac>(), ports: new Set<number>() };
  readonly #facts = new Map<number, PortFacts>();
  readonly #occupants = new Map<number, Occupant>();
  readonly #placements = new Map<Mac, Placement>();
  /** Present and absent MACs, by port. */
  readonly #macs = new Map<number, Set<Mac>>();
  /** Ports with carrier, by the MAC of their peer, oldest first. */
  readonly #peers = new Map<Mac, Set<number>>();
  readonly #departed = new Set<Mac>();
  /** The only MAC of each attached port. */
  readonly #tied = new Map<number, Mac>();

  /** Records a new port, or new facts about a port. */
  observe(facts: PortFacts): void {
    const { index, peer, carrier, epoch } = facts;
    this.#setFacts(index, facts);
    const first = this.#occupants.get(index)?.first;
    const isSameVm = this.#tied.has(index) || (peer !== undefined && this.macsOn(index).has(peer));
    if (carrier && first !== undefined && isSameVm) this.#occupants.set(index, { first, epoch });
  }

  /** The VM's manager says that the port has this MAC and no other. That holds with and without carrier. */
  tie(index: number, mac: Mac, now: Millis): void {
    const facts = this.#facts.get(index);
    if (facts === undefined || this.#tied.get(index) === mac) return;
    const earlier = this.tiedPort(mac);
    if (earlier !== undefined) this.untie(earlier, mac);
    this.#vacate(index, now);
    this.#tied.set(index, mac);
    this.#occupants.set(index, { first: mac, epoch: facts.epoch });
    this.#put(mac, { port: index, first: mac });
    this.#touch(index);
    if (facts.peer !== undefined) this.changed.macs.add(facts.peer);
  }

  /** The port becomes an ordinary one. Its VM stays on it. */
  untie(index: number, mac: Mac): void {
    if (this.#tied.get(index) !== mac) return;
    this.#tied.delete(index);
    this.#touch(index);
  }

  tiedMac(index: number): Mac | undefined {
    return this.#tied.get(index);
  }

  tiedMacs(): Iterable<Mac> {
    return this.#tied.values();
  }

  tiedPort(mac: Mac): number | undefined {
    const port = this.#placements.get(mac)?.port;
    return port !== undefined && this.#tied.get(port) === mac ? port : undefined;
  }

  /** The port that passes the MAC's addresses. An attached port does so before its VM starts. */
  servedOn(mac: Mac): number | undefined {
    return this.tiedPort(mac) ?? this.presentOn(mac);
  }

  /** The port's interface was deleted. */
  remove(index: number, now: Millis): void {
    this.#setFacts(index, undefined);
    this.#tied.delete(index);
    this.#vacate(index, now);
  }

  /** Decides whether the MAC may use the port. The first accepted MAC since the carrier rose identifies the port's VM. */
  claim(index: number, mac: Mac, { known, vouched }: MacEvidence, now: Millis): PortVerdict {
    const facts = this.#facts.get(index);
    if ((this.#tied.get(index) ?? mac) !== mac) return { kind: "refused", reason: "mac-foreign" };
    if (facts === undefined || !facts.onBridge || !facts.carrier)
      return { kind: "refused", reason: "no-port" };
    if ((this.holder(mac) ?? index) !== index) return { kind: "refused", reason: "mac-in-use" };
    if (!this.isOccupied(index)) {
      if (!this.macsOn(index).has(mac) && this.#occupants.get(index)?.first !== mac)
        this.#vacate(index, now);
      const first = this.#occupants.get(index)?.first ?? mac;
      this.#occupants.set(index, { first, epoch: facts.epoch });
      this.#touch(index);
    }
    const first = this.#occupants.get(index)?.first;
    if (first === mac) return { kind: "first" };
    // A VM that returns on another port brings its additional MACs along.
    const isOwn = this.#placements.get(mac)?.first === first;
    return !known || vouched || isOwn
      ? { kind: "additional" }
      : { kind: "refused", reason: "mac-known" };
  }

  /** Puts the MAC on the port after an accepted claim. */
  place(index: number, mac: Mac): void {
    const first = this.#occupants.get(index)?.first;
    if (this.#tied.has(index) || this.tiedPort(mac) !== undefined) return;
    if (first !== undefined && !this.macsOn(index).has(mac)) this.#put(mac, { port: index, first });
  }

  /** The MAC holds no address any more. It stays on an attached port. */
  forget(mac: Mac): void {
    if (this.tiedPort(mac) === undefined) this.#unplace(mac);
  }

  #unplace(mac: Mac): void {
    const placement = this.#placements.get(mac);
    if (placement === undefined) return;
    this.#placements.delete(mac);
    this.#departed.delete(mac);
    removeFrom(this.#macs, placement.port, mac);
    this.changed.macs.add(mac);
  }

  /** Loads the state of an earlier broker of this boot. Call it after all existing ports were observed. */
  restore(
    occupants: ReadonlyMap<number, Occupant>,
    placements: ReadonlyMap<Mac, Placement>,
    now: Millis,
  ): void {
    const byAge = [...placements].sort(([, a], [, b]) => (a.departedAt ?? 0) - (b.departedAt ?? 0));
    for (const [mac, placement] of byAge) this.#put(mac, placement);
    for (const [index, occupant] of occupants) {
      this.#occupants.set(index, occupant);
      const facts = this.#facts.get(index);
      if (facts === undefined) this.remove(index, now);
      else this.observe(facts);
    }
  }

  /** The only port that may send with the MAC now: where the MAC is attached or present, or else the veth whose peer has it. */
  holder(mac: Mac): number | undefined {
    return this.#placements.has(mac)
      ? this.servedOn(mac)
      : this.#peers.get(mac)?.values().next().value;
  }

  presentOn(mac: Mac): number | undefined {
    const port = this.#placements.get(mac)?.port;
    return port !== undefined && !this.#departed.has(mac) && this.isOccupied(port)
      ? port
      : undefined;
  }

  /** Whether the port has had its first MAC since the carrier rose. */
  isOccupied(index: number): boolean {
    const facts = this.#facts.get(index);
    return facts?.carrier === true && this.#occupants.get(index)?.epoch === facts.epoch;
  }

  /** Departed MACs, longest gone first. */
  departed(): ReadonlySet<Mac> {
    return this.#departed;
  }

  facts(index: number): PortFacts | undefined {
    return this.#facts.get(index);
  }

  occupant(index: number): Occupant | undefined {
    return this.#occupants.get(index);
  }

  placement(mac: Mac): Placement | undefined {
    return this.#placements.get(mac);
  }

  macsOn(index: number): ReadonlySet<Mac> {
    return this.#macs.get(index) ?? NO_MACS;
  }

  #setFacts(index: number, facts: PortFacts | undefined): void {
    const [before, after] = [this.#facts.get(index), facts].map((one) =>
      one?.carrier === true && one.onBridge ? one.peer : undefined,
    );
    // Rules match a port by its name.
    if (after !== undefined && facts?.name !== this.#facts.get(index)?.name)
      this.changed.macs.add(after);
    if (facts === undefined) this.#facts.delete(index);
    else this.#facts.set(index, facts);
    this.#touch(index);
    if (before === after) return;
    if (before !== undefined) removeFrom(this.#peers, before, index);
    if (after !== undefined) addTo(this.#peers, after, index);
    for (const mac of [before, after]) if (mac !== undefined) this.changed.macs.add(mac);
  }

  #vacate(index: number, now: Millis): void {
    for (const mac of this.macsOn(index)) {
      const placement = this.#placements.get(mac);
      if (placement !== undefined) this.#put(mac, { ...placement, departedAt: now });
    }
    this.#occupants.delete(index);
  }

  #put(mac: Mac, placement: Placement): void {
    this.#unplace(mac);
    this.#placements.set(mac, placement);
    if (placement.departedAt === undefined) addTo(this.#macs, placement.port, mac);
    else this.#departed.add(mac);
    this.changed.macs.add(mac);
  }

  #touch(index: number): void {
    this.changed.ports.add(index);
    for (const mac of this.macsOn(index)) this.changed.macs.add(mac);
  }
}

const NO_MACS: ReadonlySet<Mac> = new Set();

function addTo<Key, Value>(groups: Map<Key, Set<Value>>, key: Key, value: Value): void {
  groups.set(key, (groups.get(key) ?? new Set<Value>()).add(value));
}

function removeFrom<Key, Value>(groups: Map<Key, Set<Value>>, key: Key, value: Value): void {
  const group = groups.get(key);
  if (group?.delete(value) === true && group.size === 0) groups.delete(key);
}
