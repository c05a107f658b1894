// The requests that we send as a DHCP client: to find other servers, and for the probes of `doctor --traffic`.

import { type Mac, macToBytes } from "#core/address/address.ts";
import { messageTypes } from "./message.ts";
import type { OptionField } from "./option-fields.ts";
import { fieldOf, options } from "./options.ts";
import { BOOT_REQUEST, BROADCAST_FLAG, ETHERNET, encodePacket } from "./packet.ts";

/** Asks for a broadcast answer. */
export function clientRequest(
  type: keyof typeof messageTypes,
  { mac, xid, ciaddr = 0 }: { readonly mac: Mac; readonly xid: number; readonly ciaddr?: number },
  fields: readonly OptionField[] = [],
): Uint8Array {
  const none = new Uint8Array(0);
  const fixed = { op: BOOT_REQUEST, htype: ETHERNET, hlen: 6, flags: BROADCAST_FLAG };
  const unused = { hops: 0, secs: 0, yiaddr: 0, siaddr: 0, giaddr: 0, sname: none, file: none };
  const header = { ...fixed, ...unused, xid, ciaddr, chaddr: macToBytes(mac) };
  return encodePacket(header, [fieldOf(options.messageType, messageTypes[type]), ...fields]);
}
