// The probe VM's DHCP client: DISCOVER, REQUEST and RELEASE on eth0 of its namespace.

import { randomInt } from "node:crypto";
import { messageTypes } from "#broker/dhcp/message.ts";
import type { OptionField } from "#broker/dhcp/option-fields.ts";
import { fieldOf, options, readOption } from "#broker/dhcp/options.ts";
import { type Packet, decodePacket } from "#broker/dhcp/packet.ts";
import { type Ip, type Mac, ip, ipv4FromUint } from "#core/address/address.ts";
import type { Millis } from "#core/time.ts";
import { clientRequest } from "#broker/dhcp/client-request.ts";
import type { Namespace } from "./namespace.ts";
import { Socket, poll } from "./socket.ts";

const SERVERS = { ip: ip("255.255.255.255"), port: 67 };
const CLIENT_PORT = 68;
const RETRANSMIT: Millis = 250;
/** An offer can take 0.8 s while the broker waits for Cocoon's list of VMs. An ACK waits for the disk. */
const TRANSMISSIONS = { discover: 10, request: 40 };
const { subnetMask, routers, interfaceMtu, classlessRoutes } = options;
const WANTED = [subnetMask, routers, interfaceMtu, classlessRoutes].map(({ code }) => code);

export class NoDhcpAnswer extends Error {}

export class DhcpClient implements Disposable {
  readonly #socket: Socket;
  readonly #mac: Mac;
  readonly #xid = randomInt(2 ** 32);

  constructor(namespace: Namespace, mac: Mac) {
    this.#socket = new Socket(namespace, "udp", "broadcast", "onEth0");
    this.#socket.bind(CLIENT_PORT);
    this.#mac = mac;
  }

  /** Returns the ACK. Offers of other servers are ignored. */
  async acquire(servers: readonly Ip[]): Promise<Packet> {
    const fields = [
      fieldOf(options.hostName, "cocoon-net-probe"),
      fieldOf(options.parameterRequest, Uint8Array.from(WANTED)),
    ];
    const offer = await this.#ask("discover", fields, servers);
    const requested = fieldOf(options.requestedAddress, ipv4FromUint(offer.yiaddr));
    const ack = await this.#ask("request", [...fields, requested, ...serverOf(offer)], servers);
    if (readOption(ack.options, options.messageType) === messageTypes.ack) return ack;
    throw new Error(`the broker refused: ${readOption(ack.options, options.message) ?? "NAK"}`);
  }

  release(ack: Packet): void {
    this.#send("release", serverOf(ack), ack.yiaddr);
  }

  [Symbol.dispose](): void {
    this.#socket[Symbol.dispose]();
  }

  async #ask(
    type: "discover" | "request",
    fields: readonly OptionField[],
    servers: readonly Ip[],
  ): Promise<Packet> {
    const isAnswer = (bytes: Buffer): boolean => {
      const reply = decodePacket(bytes);
      if (typeof reply === "string" || reply.xid !== this.#xid) return false;
      const server = readOption(reply.options, options.serverIdentifier);
      const isOffer = readOption(reply.options, options.messageType) === messageTypes.offer;
      return server !== undefined && servers.includes(server) && isOffer === (type === "discover");
    };
    for (let sent = 0; sent < TRANSMISSIONS[type]; sent++) {
      this.#send(type, fields);
      const answer = await poll(RETRANSMIT, () => this.#socket.receive(isAnswer));
      const reply = typeof answer === "object" ? decodePacket(answer.bytes) : undefined;
      if (typeof reply === "object") return reply;
    }
    throw new NoDhcpAnswer(`its DHCP ${type.toUpperCase()} got no answer`);
  }

  #send(type: keyof typeof messageTypes, fields: readonly OptionField[], ciaddr = 0): void {
    this.#socket.send(
      clientRequest(type, { mac: this.#mac, xid: this.#xid, ciaddr }, fields),
      SERVERS,
    );
  }
}

function serverOf(reply: Packet): readonly OptionField[] {
  const server = readOption(reply.options, options.serverIdentifier);
  return server === undefined ? [] : [fieldOf(options.serverIdentifier, server)];
}
