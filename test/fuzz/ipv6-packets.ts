// Damaged IPv6 packets of VMs, and what must hold for any bytes that are read as one.

import { deepStrictEqual, ok } from "node:assert/strict";
import { ip } from "#core/address/address.ts";
import { readSolicitation } from "#broker/dhcp6/discovery.ts";
import { readRequest } from "#broker/dhcp6/message.ts";
import { ICMPV6, readPacket } from "#broker/dhcp6/packet.ts";
import { type Dhcp6Answer, writeReply } from "#broker/dhcp6/reply.ts";
import { clientMessage, decodeReply6, ipv6Packet, solicitation } from "#test/dhcp6/wire.ts";
import type { Random } from "#test/torture/random.ts";
import { mutateBytes } from "./mutate.ts";

const ADDRESS = ip("fd00:77::a4d:5");
const HEADER = 40;
const FENCE = 64;
const LEAST_MTU = 1_280;
const TYPES = ["solicit", "request", "confirm", "renew", "rebind", "release", "decline"] as const;
const ANSWERS: readonly Dhcp6Answer[] = [
  { kind: "address", ip: ADDRESS, seconds: 3_600 },
  { kind: "status", status: "not-on-link" },
  { kind: "settings" },
];
const LONG_NAME = Array.from({ length: 4 }, () => "a".repeat(60)).join(".");
const SETTINGS = { dns: [ADDRESS], ntp: [ADDRESS], search: [LONG_NAME, LONG_NAME, LONG_NAME] };

export const ipv6Corpus: readonly Uint8Array[] = [
  ipv6Packet(58, solicitation()),
  ipv6Packet(58, solicitation(ADDRESS)),
  ipv6Packet(17, clientMessage("information-request")),
  ...TYPES.flatMap((type) => [
    ipv6Packet(17, clientMessage(type, { addresses: [ADDRESS] })),
    ipv6Packet(17, clientMessage(type, { rapid: true, prefixes: true, name: "db" })),
  ]),
];

/** Most get right lengths in their IPv6 and UDP headers, so that the damage reaches the options. */
export function makeIpv6Packet(random: Random, seeds: readonly Uint8Array[]): Uint8Array {
  let bytes = random.pick(seeds);
  for (let count = random.below(3); count >= 0; count--) bytes = mutateBytes(bytes, random);
  const packet = Buffer.from(bytes);
  if (packet.length >= HEADER + 8 && random.below(8) > 0)
    for (const at of packet[6] === ICMPV6 ? [4] : [4, HEADER + 4])
      packet.writeUInt16BE(packet.length - HEADER, at);
  return packet;
}

/** Throws when a promise is broken; otherwise whether the bytes got past the IPv6 header. */
export function checkIpv6Packet(bytes: Uint8Array): boolean {
  const [request, again] = [0x00, 0xff].map((fence) => {
    const spare = Buffer.alloc(bytes.length + 2 * FENCE, fence);
    spare.set(bytes, FENCE);
    const packet = readPacket(spare.subarray(FENCE, FENCE + bytes.length));
    if (packet === undefined) return undefined;
    return packet.protocol === ICMPV6
      ? (readSolicitation(packet) ?? "invalid")
      : readRequest(packet.payload);
  });
  deepStrictEqual(request, again);
  if (typeof request === "object" && "transaction" in request)
    for (const answer of ANSWERS) {
      const reply = writeReply(request, answer, SETTINGS);
      ok(HEADER + reply.length <= LEAST_MTU, `${reply.length} bytes`);
      deepStrictEqual(decodeReply6(reply).transaction, Buffer.from(request.transaction));
    }
  return request !== undefined;
}
