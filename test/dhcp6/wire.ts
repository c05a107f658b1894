// A client's side of DHCPv6 and Neighbour Discovery, written from the RFCs without the product's codecs.

import { ipFromNumber, ipToNumber, ip as toIp } from "#core/address/address.ts";

const NUMBERS = {
  solicit: 1,
  request: 3,
  confirm: 4,
  renew: 5,
  rebind: 6,
  release: 8,
  decline: 9,
  "information-request": 11,
};
export type MessageType = keyof typeof NUMBERS;
/** Clients store it, so it must stay the same in every release. */
const SERVER = "0004c0c0091e76b64d0f9a3e5d1c8b27f4a6";
const CLIENT = "00030001525400000001";

const hex = (value: number | bigint, bytes: number) => value.toString(16).padStart(bytes * 2, "0");
const addressHex = (address: string) => hex(ipToNumber(toIp(address)), 16);
const option = (code: number, value = "") => hex(code, 2) + hex(value.length / 2, 2) + value;
const addressAt = (bytes: Buffer, at: number): string =>
  ipFromNumber(6, BigInt(`0x${bytes.toString("hex", at, at + 16)}`));

export interface MessageParts {
  addresses?: readonly string[];
  rapid?: boolean;
  prefixes?: boolean;
  name?: string;
  /** Hexadecimal. Empty: none. */
  server?: string;
  client?: string;
}

/** A UDP datagram. */
export function clientMessage(type: MessageType, parts: MessageParts = {}): Buffer {
  const namesServer = ["request", "renew", "release", "decline"].includes(type);
  const { addresses = [], server = namesServer ? SERVER : "", client = CLIENT, name } = parts;
  const listed = addresses.map((address) => option(5, addressHex(address) + hex(0, 8)));
  const message = [
    `${hex(NUMBERS[type], 1)}abcdef`,
    client && option(1, client),
    server && option(2, server),
    type === "information-request" ? "" : option(3, hex(7, 4) + hex(0, 8) + listed.join("")),
    parts.prefixes === true ? option(25, hex(8, 4) + hex(0, 8)) : "",
    parts.rapid === true ? option(14) : "",
    name ? option(39, `00${hex(name.length, 1)}${Buffer.from(name).toString("hex")}00`) : "",
  ].join("");
  return Buffer.from(
    `${hex(546, 2)}${hex(547, 2)}${hex(8 + message.length / 2, 2)}0000${message}`,
    "hex",
  );
}

/** For a router, or for the neighbour `target`. */
export const solicitation = (target?: string): Buffer =>
  Buffer.from(
    `${target ? "87" : "85"}${hex(0, 7)}${target ? addressHex(target) : ""}0101525400000001`,
    "hex",
  );

export const ipv6Packet = (protocol: number, payload: Buffer, source = "fe80::5"): Buffer =>
  Buffer.concat([
    Buffer.from(`60000000${hex(payload.length, 2)}${hex(protocol, 1)}ff`, "hex"),
    Buffer.from(addressHex(source) + addressHex("ff02::1:2"), "hex"),
    payload,
  ]);

function optionsIn(bytes: Buffer): { code: number; value: Buffer }[] {
  if (bytes.length === 0) return [];
  const end = 4 + bytes.readUInt16BE(2);
  if (end > bytes.length) throw new Error("an option is cut short");
  return [
    { code: bytes.readUInt16BE(0), value: bytes.subarray(4, end) },
    ...optionsIn(bytes.subarray(end)),
  ];
}

/** Throws if a client could not read the UDP datagram. */
export function decodeReply6(datagram: Buffer) {
  if (datagram.readUInt16BE(4) !== datagram.length) throw new Error("a wrong UDP length");
  const options = optionsIn(datagram.subarray(12));
  const valueOf = (code: number) => options.find((one) => one.code === code)?.value;
  const [association, prefixes] = [valueOf(3), valueOf(25)];
  return {
    type: datagram[8] === 2 ? "advertise" : "reply",
    transaction: datagram.subarray(9, 12),
    client: valueOf(1)?.toString("hex"),
    status: valueOf(13)?.readUInt16BE(0),
    rapid: valueOf(14) !== undefined,
    dns: valueOf(23) && addressAt(valueOf(23) ?? Buffer.alloc(0), 0),
    renewal: association?.readUInt32BE(4),
    /** The valid lifetime of each address. */
    addresses: Object.fromEntries(
      optionsIn(association?.subarray(12) ?? Buffer.alloc(0))
        .filter(({ code }) => code === 5)
        .map(({ value }) => [addressAt(value, 0), value.readUInt32BE(20)]),
    ),
    prefixStatus: prefixes && optionsIn(prefixes.subarray(12))[0]?.value.readUInt16BE(0),
  };
}
