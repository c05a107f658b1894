// Reads the server's reply back, as a client would.

import { ipv4FromUint } from "#core/address/address.ts";
import { messageTypes } from "#broker/dhcp/message.ts";
import { options, readOption } from "#broker/dhcp/options.ts";
import { BOOT_REPLY, decodePacket } from "#broker/dhcp/packet.ts";
import type { DhcpReply } from "#broker/dhcp/reply.ts";

/** Undefined for anything but a reply. */
export function decodeReply(bytes: Uint8Array): DhcpReply | undefined {
  const packet = decodePacket(bytes);
  if (typeof packet === "string" || packet.op !== BOOT_REPLY) return undefined;
  const fields = [...packet.options]
    .filter(([code]) => code !== options.messageType.code)
    .map(([code, value]) => ({ code, value }));
  const { xid, flags, chaddr } = packet;
  const head = { xid, flags, chaddr, giaddr: ipv4FromUint(packet.giaddr), fields };
  const yiaddr = ipv4FromUint(packet.yiaddr);
  switch (readOption(packet.options, options.messageType)) {
    case messageTypes.offer:
      return { ...head, type: "offer", yiaddr };
    case messageTypes.ack:
      return { ...head, type: "ack", yiaddr, ciaddr: ipv4FromUint(packet.ciaddr) };
    case messageTypes.nak:
      return { ...head, type: "nak" };
    default:
      return undefined;
  }
}
