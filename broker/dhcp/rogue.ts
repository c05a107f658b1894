// What shows another DHCP server: our question to it, and its answer to anybody.

import type { Ip, Mac } from "#core/address/address.ts";
import { messageTypes } from "./message.ts";
import { options, readOption } from "./options.ts";
import { BOOT_REPLY, decodePacket } from "./packet.ts";
import type { HeardReply } from "./socket-port.ts";
import { clientRequest } from "./client-request.ts";

export interface OtherServer {
  readonly mac: Mac;
  /** Its server identifier, else the address it speaks from. */
  readonly server: Ip;
}

const answers = new Set<number>([messageTypes.offer, messageTypes.ack, messageTypes.nak]);

/** The server behind a datagram that came to the bridge; undefined when it is no DHCP reply (RFC 2131 2). */
export function otherServer({ mac, source, message }: HeardReply): OtherServer | undefined {
  const packet = decodePacket(message);
  if (typeof packet === "string" || packet.op !== BOOT_REPLY) return undefined;
  const type = readOption(packet.options, options.messageType);
  if (type === undefined || !answers.has(type)) return undefined;
  return { mac, server: readOption(packet.options, options.serverIdentifier) ?? source };
}

/** A DISCOVER of this MAC that asks for a broadcast answer; a server that gives one holds an address for some seconds. */
export const probe = (mac: Mac, xid: number): Uint8Array => clientRequest("discover", { mac, xid });
