// Datagrams in many at a time and out many at a time: what the kernel refuses costs only itself, what is long comes whole.

import { createSocket } from "node:dgram";
import { expect, test } from "vitest";
import * as z from "zod/mini";
import { int32 } from "#broker/linux/libc.ts";
import {
  bindSocket,
  closeSocket,
  linkIndex,
  openSocket,
  setOption,
} from "#broker/linux/packets/dhcp-libc.ts";
import { PacketInbox } from "#broker/linux/packets/packet-inbox.ts";
import { PacketOutbox } from "#broker/linux/packets/packet-outbox.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import {
  addVethPair,
  enterFreshNamespace,
  enterNamespaceWithoutIpv6,
  run,
} from "#test/kit/fresh-namespace.ts";

const MTU = 1_200;
const PORT = 6_767;
const linkSchema = z.array(
  z.object({ stats64: z.object({ rx: z.object({ packets: z.number() }) }) }),
);

test.each([
  { refused: [0], of: 3 },
  { refused: [1], of: 3 },
  { refused: [2], of: 3 },
  { refused: [0, 1, 2], of: 3 },
  { refused: [5, 6, 40, 69], of: 70 },
])(
  "of $of datagrams, those at $refused are refused and the others leave",
  async ({ refused, of }) => {
    enterNamespaceWithoutIpv6();
    await addVethPair(MTU);
    const outbox = new PacketOutbox(linkIndex("here"));
    for (let number = 0; number < of; number++)
      outbox.add(new Uint8Array(6).fill(0x02), (datagram) => {
        const length = refused.includes(number) ? MTU + 1 : 100;
        datagram.fill(number, 0, length);
        return length;
      });
    outbox.flush();
    const left = of - refused.length;
    expect({ sent: outbox.sent, unsent: outbox.unsent }).toEqual({
      sent: left,
      unsent: refused.length,
    });
    // The other end takes them in a moment later.
    const came = () =>
      z.parse(linkSchema, JSON.parse(run("ip -j -s link show there")))[0]?.stats64.rx.packets ?? 0;
    await waitFor(() => came() >= left, { what: `${left} datagrams at the other end` });
    expect(came()).toBe(left);
    outbox.close();
  },
);

test("the longest datagram there is comes whole, between others", async () => {
  enterFreshNamespace();
  const fd = openSocket("inet");
  setOption(fd, "receiveBufferForce", int32(1 << 20));
  const address = Buffer.alloc(16);
  address.writeUInt16LE(2, 0);
  address.writeUInt16BE(PORT, 2);
  address.writeUInt32BE(0x7f000001, 4);
  bindSocket(fd, address, "the test's port");
  const lengths = [1, 65_507, 300];
  const sender = createSocket("udp4");
  for (const [index, length] of lengths.entries())
    await new Promise((resolve) =>
      sender.send(Buffer.alloc(length, index + 1), PORT, "127.0.0.1", resolve),
    );
  await new Promise<void>((resolve) => sender.close(() => resolve()));
  const came: string[] = [];
  const inbox = new PacketInbox(fd);
  expect(
    inbox.drain((datagram, source) =>
      came.push(`${datagram.length} of ${datagram.at(0)} to ${datagram.at(-1)} from ${source}`),
    ),
  ).toBe(false);
  closeSocket(fd);
  expect(came).toEqual([
    "1 of 1 to 1 from 127.0.0.1",
    "65507 of 2 to 2 from 127.0.0.1",
    "300 of 3 to 3 from 127.0.0.1",
  ]);
});
