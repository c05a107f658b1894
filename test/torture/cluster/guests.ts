// Guests that come to every machine all the time, ask for addresses, renew and give back: they hear what a broker should not say.

import {
  type Ip,
  type Mac,
  ip as address,
  ipv4FromUint,
  macFromBytes,
  parseMac,
} from "#core/address/address.ts";
import { messageTypes } from "#broker/dhcp/message.ts";
import { options, readOption } from "#broker/dhcp/options.ts";
import { decodePacket } from "#broker/dhcp/packet.ts";
import { clientPacket } from "#test/kit/client-packet.ts";
import type { BridgeLocation } from "#test/kit/tap.ts";
import { type VmPorts, openVmPorts } from "#test/kit/vm-ports.ts";
import { SECOND } from "#core/time.ts";
import type { LeaseAnswer } from "#api/contract.ts";
import type { Random } from "#test/torture/random.ts";
import type { History, MachineName } from "./history.ts";

/** Between two looks at the links, and between two questions on a link, in milliseconds. */
const LOOK_EVERY = 10;
const ASK_EVERY = 250;
/** The same where many come at once. */
const CROWD_ASKS_EVERY = 50;
/** Guests of a machine that have an address, by turns many and few, so that nodes grow and shrink; and those that look for one. */
const MOST_HELD = [10, 2] as const;
const TURN = 40 * SECOND;
const LOOKING = 4;
/** Of offers that are taken: whoever asks again sooner shows more of what a broker says. */
const TAKEN = 0.2;
/** Questions that are remembered; who gets no answer asks as somebody else. */
const MAX_ASKED = 256;

interface Held {
  readonly ip: Ip;
}
interface Question {
  readonly mac: Mac;
  readonly at: number;
  readonly isNew: boolean;
}

export interface GuestsSetting {
  readonly history: History;
  readonly random: Random;
  /** With which their MACs begin. */
  readonly prefix: string;
  /** Those who come from another machine, with what they had there. */
  readonly held?: ReadonlyMap<Mac, Held> | undefined;
}

export class Guests implements Disposable {
  readonly machine: MachineName;
  /** Whether they ask for anything; they hear all the same. */
  asks = true;
  /** What those here were told, by MAC. */
  readonly held: Map<Mac, Held>;
  readonly #history: History;
  readonly #random: Random;
  readonly #wire: VmPorts;
  readonly #asked = new Map<number, Question>();
  readonly #timer: NodeJS.Timeout;
  readonly #prefix: string;
  readonly #looking: Mac[] = [];
  /** Who ever asked for a lease: he may have one, though he heard no answer. */
  readonly #leasing: Set<Mac>;
  /** When each gave its address back: what was asked before that is answered too late. */
  readonly #released = new Map<Mac, number>();
  #count = 0;
  #askAt = 0;
  /** How many there are to be, all of whom stay. */
  #crowd = 0;

  constructor(
    machine: MachineName,
    bridge: BridgeLocation,
    { history, random, prefix, held = new Map() }: GuestsSetting,
  ) {
    this.held = new Map(held);
    this.#leasing = new Set(held.keys());
    this.machine = machine;
    this.#history = history;
    this.#random = random;
    this.#prefix = prefix;
    this.#wire = openVmPorts(bridge);
    this.#timer = setInterval(() => this.#look(), LOOK_EVERY);
  }

  /** One of them ends here, and may begin elsewhere; undefined when nobody has an address. */
  leave(): { readonly mac: Mac; readonly ip: Ip } | undefined {
    const [mac] = this.held.keys();
    const ip = mac && this.held.get(mac)?.ip;
    if (mac === undefined || ip === undefined) return undefined;
    const at = this.#looking.indexOf(mac);
    if (at >= 0) this.#looking.splice(at, 1);
    this.#giveUp(mac, ip);
    return { mac, ip };
  }

  /** Whoever comes from elsewhere may have an address here already. */
  arrive(mac: Mac): void {
    this.#leasing.add(mac);
    this.#looking[this.#random.below(LOOKING)] = mac;
  }

  /** Many come, each as soon as there is an address for it. */
  crowd(count: number): void {
    this.#crowd = count;
  }

  /** They give their addresses back: told again, whoever was not heard. */
  sendHome(leases: readonly Pick<LeaseAnswer, "ip" | "mac">[]): void {
    for (const { ip, mac } of leases) {
      const who = parseMac(mac ?? "");
      if (who !== undefined) this.#release(who, address(ip));
    }
  }

  #release(mac: Mac, ip: Ip): void {
    this.#giveUp(mac, ip);
    this.#send(mac, { type: "release", ciaddr: ip }, ip);
  }

  #giveUp(mac: Mac, ip: Ip): void {
    this.held.delete(mac);
    this.#released.set(mac, this.#history.now());
    this.#history.note({ kind: "released", machine: this.machine, mac, ip });
  }

  #look(): void {
    for (let heard = this.#wire.hear(); heard !== undefined; heard = this.#wire.hear())
      this.#hear(heard);
    if (!this.asks || this.#history.now() < this.#askAt) return;
    const every = this.#crowd > 0 ? CROWD_ASKS_EVERY : ASK_EVERY;
    this.#askAt = this.#history.now() + every * (0.5 + this.#random.real());
    this.#act();
    this.#deleteReleased();
  }

  /** A VM is deleted with its tap some time after it released its address. */
  #deleteReleased(): void {
    for (const [mac, at] of this.#released)
      if (this.#history.now() - at > TURN && !this.held.has(mac) && !this.#looking.includes(mac))
        this.#wire.unplug(mac);
  }

  #act(): void {
    const draw = this.#random.real();
    const [mac, held] = this.held.size === 0 ? [] : this.#random.pick([...this.held]);
    if (mac === undefined || held === undefined || draw < 0.6)
      return this.#send(this.#newcomer(), { type: "discover" });
    if (draw < 0.85 || this.held.size < this.#most() / 2 || this.#crowd > 0)
      return this.#send(mac, { type: "request", ciaddr: held.ip }, held.ip);
    this.#release(mac, held.ip);
  }

  #most(): number {
    if (this.#crowd > 0) return this.#crowd;
    return MOST_HELD[Math.floor(this.#history.now() / TURN) % 2] ?? 0;
  }

  #newcomer(): Mac {
    const at = this.#random.below(LOOKING);
    const before = this.#looking[at];
    if (before !== undefined && !this.held.has(before)) return before;
    this.#count += 1;
    const digits = this.#count.toString(16).padStart(4, "0");
    const mac = parseMac(`${this.#prefix}:${digits.slice(0, 2)}:${digits.slice(2)}`);
    if (mac === undefined) throw new Error(`no MAC begins with ${this.#prefix}`);
    return (this.#looking[at] = mac);
  }

  #send(mac: Mac, packet: Parameters<typeof clientPacket>[0], source?: Ip): void {
    const xid = this.#random.below(2 ** 32);
    this.#asked.set(xid, { mac, at: this.#history.now(), isNew: !this.#leasing.has(mac) });
    if (packet.type === "request") this.#leasing.add(mac);
    const [oldest] = this.#asked.keys();
    if (this.#asked.size > MAX_ASKED && oldest !== undefined) this.#asked.delete(oldest);
    this.#wire.send(mac, clientPacket({ ...packet, mac, xid }), source);
  }

  #hear(bytes: Buffer): void {
    const packet = decodePacket(bytes);
    if (typeof packet === "string") return;
    const mac = macFromBytes(packet.chaddr.subarray(0, 6));
    const question = this.#asked.get(packet.xid);
    if (question?.mac !== mac) return;
    const type = readOption(packet.options, options.messageType);
    const server = readOption(packet.options, options.serverIdentifier) ?? "";
    const seconds = readOption(packet.options, options.leaseTime) ?? 0;
    const ip = ipv4FromUint(packet.yiaddr);
    if (type === messageTypes.nak) this.held.delete(mac);
    if (type !== messageTypes.offer && type !== messageTypes.ack) return;
    const { at: asked, isNew } = question;
    if (asked <= (this.#released.get(mac) ?? 0)) return;
    const about = { machine: this.machine, mac, ip, asked, isNew, seconds };
    this.#history.note({ kind: type === messageTypes.offer ? "offer" : "ack", ...about });
    if (type === messageTypes.ack) this.held.set(mac, { ip });
    else if (this.held.size < this.#most() && this.#random.chance(this.#crowd > 0 ? 1 : TAKEN))
      this.#send(mac, { type: "request", requested: ip, serverId: server });
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#wire[Symbol.dispose]();
  }
}
