// A process in the node's namespace: sends so many damaged packets through many taps, at a rate, and prints what it sent as JSON.

import { argv, stdout } from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { decodePacket } from "#broker/dhcp/packet.ts";
import { macFromBytes } from "#core/address/address.ts";
import { requestFrame } from "#test/kit/dhcp-wire.ts";
import { OWN_BRIDGE, openTap } from "#test/kit/tap.ts";
import { randomFrom } from "#test/torture/random.ts";
import { makePacket, packetCorpus } from "./packets.ts";

/** Packets between two looks at the clock. */
const BURST = 32;
/** Packets a second on one tap. The default limit of a port lets these reach the broker. */
const PORT_RATE = 60;
const OWN_MAC = Uint8Array.of(2, 0x66, 0x75, 0, 0, 1);
const CHADDR = { start: 28, end: 34 };
const PORT_OCTET = CHADDR.end - 2;
const GIADDR = { start: 24, end: 28 };

const { values } = parseArgs({
  args: argv.slice(2),
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "1000" },
    rate: { type: "string", default: "2000" },
    network: { type: "string", default: "10.207" },
  },
});
const random = randomFrom(Number(values.seed));
const count = Number(values.count);
const [one = 0, two = 0] = values.network.split(".").map(Number);
const scene = { server: [one, two, 0, 1], network: [one, two] } as const;
const taps = Array.from({ length: Math.ceil(Number(values.rate) / PORT_RATE) }, () =>
  openTap(OWN_BRIDGE),
);
const began = performance.now();
let [sent, past, passesFilter] = [0, 0, 0];
while (sent < count) {
  for (let room = Math.min(BURST, count - sent); room > 0; room -= 1) {
    const packet = Uint8Array.from(makePacket(random, packetCorpus, scene));
    const port = sent % taps.length;
    // Each tap gets its own variants of the corpus's MACs: the MAC check drops a MAC that belongs to another port.
    if (packet.length >= CHADDR.end) packet[PORT_OCTET] = (packet[PORT_OCTET] ?? 0) ^ port;
    // The kernel's filter lets through only what comes from the MAC that it speaks of; some do not.
    const honest = packet.length >= CHADDR.end && !random.chance(1 / 16);
    const mac = honest ? packet.subarray(CHADDR.start, CHADDR.end) : OWN_MAC;
    const source = random.chance(1 / 8) ? `${values.network}.0.9` : "0.0.0.0";
    taps[port]?.send(requestFrame(macFromBytes(mac), packet, source));
    sent += 1;
    if (decodePacket(packet) !== "too-short") past += 1;
    const direct = packet.subarray(GIADDR.start, GIADDR.end).every((byte) => byte === 0);
    if (honest && direct && ((mac[0] ?? 1) & 1) === 0) passesFilter += 1;
  }
  const due = began + (sent * 1_000) / Number(values.rate);
  await delay(Math.max(0, due - performance.now()));
}
stdout.write(`${JSON.stringify({ sent, past, passesFilter })}\n`);
