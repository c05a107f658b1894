// DHCP-10 in bytes: source and destination, port 67 to 68, and checksums that a receiver can verify.

import { fc } from "#test/kit/property.ts";
import { expect, test } from "vitest";
import { filterProgram } from "#broker/linux/packets/dhcp-filter.ts";
import { HEADERS_SIZE, writeDatagram } from "#broker/linux/packets/ip-datagram.ts";

/** As a receiver adds up (RFC 1071): 0xffff for what is whole. */
function folded(bytes: Uint8Array): number {
  let total = 0;
  for (const [index, octet] of bytes.entries()) total += index % 2 === 0 ? octet << 8 : octet;
  while (total > 0xffff) total = (total & 0xffff) + (total >>> 16);
  return total;
}

test("headers and checksums hold for any payload and address", () => {
  const address = fc.nat({ max: 0xffffffff });
  fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 1_472 }),
      address,
      address,
      (payload, source, destination) => {
        const target = new Uint8Array(1_536).fill(0xee);
        const length = writeDatagram(
          target,
          { source, destination, sourcePort: 67, destinationPort: 68 },
          payload,
        );
        expect(length).toBe(HEADERS_SIZE + payload.length);
        const view = new DataView(target.buffer);
        expect([view.getUint16(2), view.getUint32(12), view.getUint32(16)]).toEqual([
          length,
          source,
          destination,
        ]);
        expect([view.getUint16(20), view.getUint16(22), view.getUint16(24)]).toEqual([
          67,
          68,
          length - 20,
        ]);
        expect(folded(target.subarray(0, 20))).toBe(0xffff);
        const pseudo = Uint8Array.of(...target.subarray(12, 20), 0, 17, ...target.subarray(24, 26));
        expect(folded(Uint8Array.of(...pseudo, ...target.subarray(20, length)))).toBe(0xffff);
        expect(view.getUint16(26)).not.toBe(0xffff);
        expect(target.subarray(HEADERS_SIZE, length)).toEqual(payload);
        expect(target[length]).toBe(0xee);
      },
    ),
  );
});

test("no transaction ID gives the checksum 0xffff, which udhcpc refuses, and only one gives none", () => {
  const flow = { source: 0x0a580001, destination: 0x0a58000e, sourcePort: 67, destinationPort: 68 };
  const target = Buffer.alloc(64);
  const checksums = Array.from({ length: 0xffff }, (_, id) => {
    writeDatagram(target, flow, Uint8Array.of(2, 1, 6, 0, 0, 0, id >>> 8, id));
    return target.readUInt16BE(26);
  });
  expect(checksums.filter((one) => one === 0 || one === 0xffff)).toEqual([0]);
});

test("every jump of the filter ends inside it", () => {
  for (const allowRelay of [false, true]) {
    const program = filterProgram(allowRelay);
    const count = program.length / 8;
    for (let index = 0; index < count; index++) {
      for (const jump of program.subarray(index * 8 + 2, index * 8 + 4))
        expect(index + 1 + jump).toBeLessThanOrEqual(count - (jump === 0 ? 0 : 1));
    }
  }
});
