// The guest of a short-lived VM: it takes an address by DHCP, pings its gateway, and may release the address. Its calls block.

import { complement, sum } from "#broker/dhcp/checksum.ts";
import { messageTypes } from "#broker/dhcp/message.ts";
import { options, readOption } from "#broker/dhcp/options.ts";
import { type Packet, decodePacket } from "#broker/dhcp/packet.ts";
import { writeIpHeader } from "#broker/linux/packets/ip-datagram.ts";
import {
  type Ip,
  type Mac,
  ip,
  ipv4FromUint,
  ipv4ToUint,
  macToBytes,
} from "#core/address/address.ts";
import { libcCall } from "#io/libc-call.ts";
import { type ClientPacket, clientPacket } from "#test/kit/client-packet.ts";
import { replyIn, requestFrame } from "#test/kit/dhcp-wire.ts";
import type { Tap } from "#test/kit/tap.ts";
import { GATEWAY } from "./node.ts";

/** A lost frame costs a second, as it costs a real guest at least. */
const RETRY_MS = 1_000;
const TRIES = 30;
const POLLIN = 1;
const ETHER = { type: 12, payload: 14, ipv4: 0x0800, arp: 0x0806 };
/** RFC 826, for Ethernet and IPv4. The offsets are from the frame's start. */
const ARP = {
  head: [0, 1, 8, 0, 6, 4, 0],
  operation: 21,
  sender: 22,
  target: 38,
  request: 1,
  reply: 2,
};
/** RFC 792. */
const ICMP = { protocol: 1, protocolAt: 23, at: 34, size: 8, echo: 8, reply: 0 };
const BROADCAST = Buffer.alloc(6, 0xff);

const poll = libcCall("int poll(void *, unsigned long, int)");
const gateway = ip(GATEWAY);

export class Sandbox {
  readonly tap: Tap;
  readonly mac: Mac;
  address = ip("0.0.0.0");

  constructor(tap: Tap, mac: Mac) {
    this.tap = tap;
    this.mac = mac;
  }

  lease(): void {
    const offer = this.#dhcp({ type: "discover" }, messageTypes.offer);
    const requested = ipv4FromUint(offer.yiaddr);
    this.#dhcp({ type: "request", requested, serverId: gateway }, messageTypes.ack);
    this.address = requested;
  }

  /** Resolves the gateway's MAC, and waits for the reply to one echo request. */
  ping(): void {
    const request = this.#arp(ARP.request, BROADCAST, addressBytes(gateway));
    const gatewayMac = this.#ask("ARP request", request, (frame) =>
      isArp(frame, ARP.reply) ? frame.subarray(ARP.sender, ARP.sender + 6) : undefined,
    );
    const echo = this.#frame(
      gatewayMac,
      ETHER.ipv4,
      Buffer.alloc(ICMP.at + ICMP.size - ETHER.payload),
    );
    const flow = { source: ipv4ToUint(this.address), destination: ipv4ToUint(gateway) };
    writeIpHeader(echo.subarray(ETHER.payload), flow, ICMP.protocol, echo.length - ETHER.payload);
    echo[ICMP.at] = ICMP.echo;
    echo.writeUInt16BE(complement(sum(echo, ICMP.at, echo.length, 0)), ICMP.at + 2);
    this.#ask("ping", echo, (frame) => (isEchoReply(frame) ? frame : undefined));
  }

  release(): void {
    const { mac, address: ciaddr } = this;
    const message = clientPacket({ type: "release", mac, ciaddr, serverId: gateway });
    this.tap.send(requestFrame(mac, message, ciaddr));
  }

  #dhcp(message: ClientPacket, expected: number): Packet {
    const request = requestFrame(this.mac, clientPacket({ ...message, mac: this.mac }));
    return this.#ask(`DHCP ${String(message.type)}`, request, (frame) => {
      const packet = decodePacket(replyIn(frame) ?? Buffer.alloc(0));
      if (typeof packet === "string") return undefined;
      const isOurs = Buffer.compare(packet.chaddr.subarray(0, 6), macToBytes(this.mac)) === 0;
      const type = readOption(packet.options, options.messageType);
      return isOurs && type === expected ? packet : undefined;
    });
  }

  #ask<Answer>(what: string, request: Buffer, read: (frame: Buffer) => Answer | undefined): Answer {
    const pollfd = Buffer.from(Int32Array.of(this.tap.fd, POLLIN).buffer);
    for (let tries = 0; tries < TRIES; tries++) {
      this.tap.send(request);
      const deadline = performance.now() + RETRY_MS;
      for (let left = RETRY_MS; left > 0; left = Math.ceil(deadline - performance.now())) {
        poll(pollfd, 1, left);
        const frame = this.tap.receive();
        if (frame === undefined) continue;
        this.#answerArp(frame);
        const answer = read(frame);
        if (answer !== undefined) return answer;
      }
    }
    throw new Error(`${this.mac} got no answer to its ${what} in ${TRIES} tries`);
  }

  #answerArp(frame: Buffer): void {
    const target = frame.subarray(ARP.target, ARP.target + 4);
    if (!isArp(frame, ARP.request) || !target.equals(addressBytes(this.address))) return;
    const sender = frame.subarray(ARP.sender);
    this.tap.send(this.#arp(ARP.reply, sender.subarray(0, 6), sender.subarray(6, 10)));
  }

  #arp(operation: number, mac: Buffer, address: Buffer): Buffer {
    const sender = [...macToBytes(this.mac), ...addressBytes(this.address)];
    const message = Buffer.from([...ARP.head, operation, ...sender, ...mac, ...address]);
    return this.#frame(mac, ETHER.arp, message);
  }

  #frame(destination: Buffer, type: number, payload: Buffer): Buffer {
    const typeBytes = Buffer.of(type >> 8, type & 0xff);
    return Buffer.concat([destination, macToBytes(this.mac), typeBytes, payload]);
  }
}

const addressBytes = (address: Ip): Buffer => Buffer.from(address.split(".").map(Number));

const isArp = (frame: Buffer, operation: number): boolean =>
  frame.readUInt16BE(ETHER.type) === ETHER.arp && frame[ARP.operation] === operation;

const isEchoReply = (frame: Buffer): boolean =>
  frame.readUInt16BE(ETHER.type) === ETHER.ipv4 &&
  frame[ICMP.protocolAt] === ICMP.protocol &&
  frame[ICMP.at] === ICMP.reply;
