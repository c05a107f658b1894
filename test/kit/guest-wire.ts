// DHCP exchanges of simulated guests: VMs that each have their own tap, or any MACs behind one link.

import { setImmediate as nextTurn } from "node:timers/promises";
import { type Mac, macFromBytes } from "#core/address/address.ts";
import { OFFER_HOLD_SCARCE } from "#core/limits.ts";
import { messageTypes } from "#broker/dhcp/message.ts";
import { options, readOption } from "#broker/dhcp/options.ts";
import { type Packet, decodePacket } from "#broker/dhcp/packet.ts";
import { ipv4FromUint } from "#core/address/address.ts";
import { type ClientPacket, client, clientPacket } from "./client-packet.ts";
import { CHADDR, type DhcpWire, openDhcpWire } from "./dhcp-wire.ts";
import { enterNamespace } from "./fresh-namespace.ts";
import type { NetworkNamespace } from "./namespaces.ts";
import type { BridgeLocation } from "./tap.ts";
import { type VmPorts, openVmPorts } from "./vm-ports.ts";
import { waitFor } from "./wait-for.ts";

/** How long a reply may take before the guest asks again, as real ones do; and how often it asks. */
const RETRY_MS = 1_500;
const TRIES = 80;
/** The most exchanges of one boot. */
const ROUNDS = 3;
/** The texts of a NAK for an address that another holder has got. */
const TAKEN = /offered to another VM|leased for another owner/;
/** Replies are collected this often, and after so many frames of a flood, before a queue can overflow. */
const COLLECT_MS = 10;
const FLOOD_BATCH = 64;

export interface Heard {
  readonly xid: number;
  readonly mac: Mac;
  readonly type: string;
  readonly ip: string;
  readonly seconds?: number;
  readonly serverId?: string;
  /** The text of a NAK. */
  readonly reason?: string;
}

export interface GuestWire extends AsyncDisposable {
  /** Sends once and waits for nothing. `source` is the address of the datagram, unset when absent. */
  send(packet: ClientPacket, source?: string): Promise<number>;
  /** Sends the packet so many times at once, each time as another MAC. */
  flood(packet: ClientPacket, count: number): Promise<void>;
  /** Sends until a reply comes. */
  ask(packet: ClientPacket, source?: string): Promise<Heard>;
  /** Every reply to that transaction so far, after a look at the wire. */
  heard(xid: number): Promise<readonly Heard[]>;
  /** Forgets all that was ever heard. */
  renew(): Promise<void>;
}

export interface Vms extends GuestWire, Pick<VmPorts, "plug" | "unplug"> {
  /** Runs DISCOVER to ACK and returns the address. Throws on a NAK, unless the exchange was slow and another holder got the address. */
  boot(mac: Mac): Promise<string>;
}

/** Every MAC is a VM on its own tap of the bridge. The tap is created when the MAC first sends. */
export function openVms(node: BridgeLocation): Vms {
  const ports = openVmPorts(node);
  const wire = exchangesOn(ports, () => ports[Symbol.asyncDispose]());
  return {
    ...wire,
    plug: (mac, name) => ports.plug(mac, name),
    unplug: (mac) => ports.unplug(mac),
    async boot(mac) {
      for (let round = 1; ; round += 1) {
        const began = performance.now();
        const { ip: requested, serverId = "" } = await wire.ask({ type: "discover", mac });
        const { type, ip, reason } = await wire.ask({ type: "request", mac, requested, serverId });
        if (type === "ack") return ip;
        const took = Math.round(performance.now() - began);
        // Another VM may take a lapsed offer. A real client then starts over.
        if (took >= OFFER_HOLD_SCARCE && TAKEN.test(reason ?? "") && round < ROUNDS) continue;
        throw new Error(`${mac} requested ${requested} and got a ${type} in ${took} ms: ${reason}`);
      }
    },
  };
}

/** All MACs share one port. `link` is the guest's end of its veth. */
export async function openGuestWire(namespace: NetworkNamespace, link: string): Promise<GuestWire> {
  using _inside = enterNamespace(namespace.path);
  const wire = openDhcpWire(link);
  return exchangesOn(wire, async () => wire[Symbol.dispose]());
}

function exchangesOn(wire: DhcpWire, close: () => PromiseLike<void>): GuestWire {
  const replies = new Map<number, Heard[]>();
  const collect = (): void => {
    for (let bytes = wire.hear(); bytes !== undefined; bytes = wire.hear()) {
      const packet = decodePacket(bytes);
      if (typeof packet === "string") continue;
      replies.set(packet.xid, [...(replies.get(packet.xid) ?? []), told(packet)]);
    }
  };
  const timer = setInterval(collect, COLLECT_MS).unref();
  let transactions = 0x5000_0000;
  async function send(packet: ClientPacket, source?: string): Promise<number> {
    const xid = packet.xid ?? (transactions += 1);
    wire.send(packet.mac ?? client(1), clientPacket({ ...packet, xid }), source);
    return xid;
  }
  async function heard(xid: number): Promise<readonly Heard[]> {
    await nextTurn();
    collect();
    return replies.get(xid) ?? [];
  }
  return {
    send,
    heard,
    flood: (packet, count) => flood(wire, packet, count),
    async ask(packet, source) {
      const xid = packet.xid ?? (transactions += 1);
      for (let attempt = 0; attempt < TRIES; attempt += 1) {
        await send({ ...packet, xid }, source);
        const answer = await waitFor(async () => (await heard(xid))[0], {
          limit: RETRY_MS,
          what: "a reply",
        }).catch(() => undefined);
        if (answer !== undefined) return answer;
      }
      throw new Error(`no reply to ${JSON.stringify(packet)} in ${TRIES} tries`);
    },
    renew: async () => replies.clear(),
    async [Symbol.asyncDispose]() {
      clearInterval(timer);
      await close();
    },
  };
}

async function flood(wire: DhcpWire, packet: ClientPacket, count: number): Promise<void> {
  const payload = Buffer.from(clientPacket(packet));
  for (let number = 0; number < count; number += 1) {
    if (number > 0) payload.writeUInt32BE(number, CHADDR + 2);
    wire.send(macFromBytes(payload.subarray(CHADDR)), payload);
    if (number % FLOOD_BATCH === 0) await nextTurn();
  }
}

function told(packet: Packet): Heard {
  const code = readOption(packet.options, options.messageType);
  const seconds = readOption(packet.options, options.leaseTime);
  const serverId = readOption(packet.options, options.serverIdentifier);
  const reason = readOption(packet.options, options.message);
  const name = Object.entries(messageTypes).find(([, value]) => value === code)?.[0];
  return {
    xid: packet.xid,
    mac: macFromBytes(packet.chaddr.subarray(0, 6)),
    type: name ?? `type ${code}`,
    ip: ipv4FromUint(packet.yiaddr),
    ...(seconds === undefined ? {} : { seconds }),
    ...(serverId === undefined ? {} : { serverId }),
    ...(reason === undefined ? {} : { reason }),
  };
}
