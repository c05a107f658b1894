// A simulated VM on its own tap. It speaks DHCP and ARP.

import { close } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { messageTypes } from "#broker/dhcp/message.ts";
import { options, readOption } from "#broker/dhcp/options.ts";
import { decodePacket } from "#broker/dhcp/packet.ts";
import {
  type Mac,
  ip as toIp,
  ipv4FromUint,
  ipv4ToUint,
  macToBytes,
} from "#core/address/address.ts";
import { type ClientPacket, clientPacket } from "#test/kit/client-packet.ts";
import { replyIn, requestFrame } from "#test/kit/dhcp-wire.ts";
import { GATEWAY } from "#test/kit/serving-node.ts";
import { type Tap } from "#test/kit/tap.ts";
import { awakeTime } from "#test/kit/wait-for.ts";

const POLL_MS = 10;
const RETRY_MS = 500;
const LIMIT_MS = 60_000;
const ETH_P_ARP = 0x0806;

let transactions = 0;

export class Guest {
  readonly tap: Tap;
  mac: Mac;
  ip = "";
  /** Off, a lost or refused request fails the test. */
  mayRetry = false;

  constructor(tap: Tap, mac: Mac) {
    this.tap = tap;
    this.mac = mac;
  }

  /** DISCOVER to ACK. */
  async lease(): Promise<string> {
    for (let naks = 0; ; naks++) {
      const { ip: requested } = await this.#ask({ type: "discover" });
      const { type, ip } = await this.#ask({ type: "request", requested, serverId: GATEWAY });
      if (type === messageTypes.ack) return ip;
      // A broker that was killed has lost its offers.
      if (!this.mayRetry || naks > 0)
        throw new Error(`${this.tap.name} got a NAK for ${requested}`);
    }
  }

  /** Sends an ARP request for the gateway, which passes the source check only from the VM's own address. */
  askForGateway(): void {
    const frame = Buffer.alloc(42, 0xff);
    frame.set(macToBytes(this.mac), 6);
    frame.write("08060001080006040001", 12, "hex");
    frame.set(macToBytes(this.mac), 22);
    frame.writeUInt32BE(ipv4ToUint(toIp(this.ip)), 28);
    frame.writeUInt32BE(ipv4ToUint(toIp(GATEWAY)), 38);
    this.tap.send(frame);
  }

  /** The broker answers ARP even for a dropped VM, so this takes the kernel's answer to an echo request. */
  async reachGateway(): Promise<void> {
    const arp = await this.#exchange(
      "ARP reply",
      () => this.askForGateway(),
      (frame) => (frame.readUInt16BE(12) === ETH_P_ARP && frame[21] === 2 ? frame : undefined),
    );
    const echo = Buffer.from(
      `${"00".repeat(12)}08004500001c0000000040010000${"00".repeat(8)}0800f7ff00000000`,
      "hex",
    );
    arp.copy(echo, 0, 22, 28);
    echo.set(macToBytes(this.mac), 6);
    arp.copy(echo, 26, 38, 42);
    arp.copy(echo, 30, 28, 32);
    let sum = 0;
    for (let at = 14; at < 34; at += 2) sum += echo.readUInt16BE(at);
    echo.writeUInt16BE(0xffff - (sum % 0xffff), 24);
    await this.#exchange(
      "echo reply",
      () => this.tap.send(echo),
      (frame) =>
        (frame.readUInt16BE(12) === 0x0800 && frame[23] === 1 && frame[34] === 0) || undefined,
    );
  }

  /** The kernel takes tens of milliseconds to delete a tap, so this does not block. */
  delete(): Promise<void> {
    return promisify(close)(this.tap.fd);
  }

  #ask(packet: ClientPacket) {
    const { mac } = this;
    const xid = ++transactions;
    const request = requestFrame(mac, clientPacket({ ...packet, mac, xid }));
    return this.#exchange(
      `answer to its ${String(packet.type)}`,
      () => this.tap.send(request),
      (frame) => {
        const bytes = replyIn(frame);
        const reply = bytes && decodePacket(bytes);
        if (typeof reply !== "object" || reply.xid !== xid) return undefined;
        return {
          type: readOption(reply.options, options.messageType),
          ip: ipv4FromUint(reply.yiaddr),
        };
      },
    );
  }

  async #exchange<Reply>(
    what: string,
    send: () => void,
    read: (frame: Buffer) => Reply | undefined,
  ) {
    while (this.tap.receive() !== undefined);
    const waited = awakeTime();
    for (let next = 0; waited() < LIMIT_MS; await delay(POLL_MS)) {
      if (waited() >= next) {
        send();
        next = this.mayRetry ? waited() + RETRY_MS : Infinity;
      }
      for (let frame = this.tap.receive(); frame !== undefined; frame = this.tap.receive()) {
        const reply = read(frame);
        if (reply !== undefined) return reply;
      }
    }
    throw new Error(`${this.tap.name} (${this.mac}, ${this.ip}) got no ${what}`);
  }
}
