// The server's three replies (RFC 2131 table 3) and their bytes.

import { type Ip, ipv4FromUint, ipv4ToUint } from "#core/address/address.ts";
import { messageTypes } from "./message.ts";
import { type OptionField, fieldSize } from "./option-fields.ts";
import { uint32 } from "./option-shapes.ts";
import { options } from "./options.ts";
import { BOOT_REPLY, ETHERNET, type PacketHeader, encodePacket, messageSize } from "./packet.ts";

interface ReplyHead {
  readonly xid: number;
  readonly flags: number;
  readonly giaddr: Ip;
  /** 16 bytes, as the request had them. */
  readonly chaddr: Uint8Array;
  /** The header's next server and boot file. Boot firmware reads these rather than options 66 and 67. */
  readonly boot?: { readonly server: Ip | undefined; readonly file: Uint8Array };
  /** Every option but the message type, in wire order. */
  readonly fields: readonly OptionField[];
}
export type DhcpReply = ReplyHead &
  (
    | { readonly type: "offer"; readonly yiaddr: Ip }
    /** `yiaddr` 0.0.0.0 answers an INFORM. */
    | { readonly type: "ack"; readonly ciaddr: Ip; readonly yiaddr: Ip }
    | { readonly type: "nak" }
  );

/** 0.0.0.0 */
export const UNSPECIFIED: Ip = ipv4FromUint(0);
const NO_BYTES = new Uint8Array(0);

const RELAY_INFORMATION = options.relayAgentInformation.code;

/** Options that a client can derive from the header or from another option. */
const REPEATED: ReadonlySet<number> = new Set([
  options.broadcastAddress.code,
  options.bootFile.code,
]);

/** What a client cannot do without, whatever the size limit. */
const indispensable = new Set<number>([
  options.subnetMask.code,
  options.routers.code,
  options.leaseTime.code,
  options.messageType.code,
  options.serverIdentifier.code,
  options.renewalTime.code,
  options.rebindingTime.code,
  options.clientIdentifier.code,
  options.rapidCommit.code,
  RELAY_INFORMATION,
]);

const typeFields: Readonly<Record<DhcpReply["type"], OptionField>> = {
  offer: { code: options.messageType.code, value: Uint8Array.of(messageTypes.offer) },
  ack: { code: options.messageType.code, value: Uint8Array.of(messageTypes.ack) },
  nak: { code: options.messageType.code, value: Uint8Array.of(messageTypes.nak) },
};

/**
 * The reply's bytes, at most `limit` of them. An option is left out only if it does not fit; undefined when even the
 * indispensable ones do not.
 */
export function encodeReply(reply: DhcpReply, limit: number): Uint8Array | undefined {
  const all = [typeFields[reply.type], ...reply.fields];
  const whole = encodePacket(headerOf(reply), all);
  if (whole.length <= limit) return whole;
  const fields = fitting(all, limit);
  return fields === undefined ? undefined : encodePacket(headerOf(reply), fields);
}

function fitting(
  fields: readonly OptionField[],
  limit: number,
): readonly OptionField[] | undefined {
  const required = fields.filter(({ code }) => indispensable.has(code));
  // RFC 3046 2.2: where the relay's information does not fit, the reply goes without it.
  const kept = new Set(
    messageSize(required) <= limit
      ? required
      : required.filter(({ code }) => code !== RELAY_INFORMATION),
  );
  let room = limit - messageSize([...kept]);
  if (room < 0) return undefined;
  const hasRoutes = fields.some(({ code }) => code === options.classlessRoutes.code);
  const repeats = ({ code }: OptionField): number =>
    Number(REPEATED.has(code) || (hasRoutes && code === options.microsoftClasslessRoutes.code));
  for (const field of fields.toSorted((one, other) => repeats(one) - repeats(other))) {
    if (indispensable.has(field.code) || fieldSize(field) > room) continue;
    kept.add(field);
    room -= fieldSize(field);
  }
  return fields.filter((field) => kept.has(field));
}

/** By default the server itself, as the Go version has it: some firmware boots from whoever stands there. */
function bootServerOf({ fields, boot }: DhcpReply): number {
  if (boot?.server !== undefined) return ipv4ToUint(boot.server);
  const server = fields.find(({ code }) => code === options.serverIdentifier.code)?.value;
  return server === undefined ? 0 : (uint32.decode(server) ?? 0);
}

function headerOf(reply: DhcpReply): PacketHeader {
  return {
    op: BOOT_REPLY,
    htype: ETHERNET,
    hlen: 6,
    hops: 0,
    xid: reply.xid,
    secs: 0,
    flags: reply.flags,
    ciaddr: reply.type === "ack" ? ipv4ToUint(reply.ciaddr) : 0,
    yiaddr: reply.type === "nak" ? 0 : ipv4ToUint(reply.yiaddr),
    siaddr: reply.type === "nak" ? 0 : bootServerOf(reply),
    giaddr: ipv4ToUint(reply.giaddr),
    chaddr: reply.chaddr,
    sname: NO_BYTES,
    file: reply.boot?.file ?? NO_BYTES,
  };
}
