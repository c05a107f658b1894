// What the tap on the bridge takes for a server's reply or a guest's request, and that neither kind hides the other.

import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { linkIndex } from "#broker/linux/packets/dhcp-libc.ts";
import { openDhcpTap } from "#broker/linux/packets/dhcp-tap.ts";
import { type Flow, writeDatagram } from "#broker/linux/packets/ip-datagram.ts";
import { PacketOutbox } from "#broker/linux/packets/packet-outbox.ts";
import { client, clientPacket } from "#test/kit/client-packet.ts";
import { addVethPair, enterNamespaceWithoutIpv6 } from "#test/kit/fresh-namespace.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const REPLY = { source: 0x0ac90901, destination: 0xffffffff, sourcePort: 67, destinationPort: 68 };
const REQUEST = { source: 0, destination: 0xffffffff, sourcePort: 68, destinationPort: 67 };
const ETHERNET_HEADER = 14;
const EVERYONE = new Uint8Array(6).fill(0xff);
const GUEST = client(5);
const DISCOVER = clientPacket({ mac: GUEST });

const setLink = (...words: string[]) => execFileSync("ip", ["link", "set", ...words]);

/** A tap on one end of a veth pair, and a guest on the other. */
async function tapped() {
  enterNamespaceWithoutIpv6();
  await addVethPair();
  setLink("here", "address", GUEST);
  const tap = openDhcpTap("there", () => linkIndex("there"));
  expect(tap.hear()).toEqual([]);
  const outbox = new PacketOutbox(linkIndex("here"));
  const send = (flow: Flow, message: Uint8Array, copies = 1) => {
    for (let copy = 0; copy < copies; copy++)
      outbox.add(EVERYONE, (datagram) => writeDatagram(datagram, flow, message));
    outbox.flush();
  };
  /** A busy kernel delivers a moment later. */
  const hear = async (count: number) => {
    const heard: unknown[] = [];
    await waitFor(
      () => heard.push(...tap.hear().map(({ source, message }) => [source, [...message]])) >= count,
      { what: `${count} replies` },
    );
    return heard;
  };
  const close = () => {
    outbox.close();
    tap[Symbol.dispose]();
  };
  return { tap, outbox, send, hear, [Symbol.dispose]: close };
}

test.each([24, 29, 33, 41])(
  "a frame of %i bytes without its headers is passed over",
  async (length) => {
    using net = await tapped();
    for (const message of [Uint8Array.of(1), Uint8Array.of(2)]) {
      net.send(REPLY, message);
      net.outbox.add(EVERYONE, (datagram) => {
        const size = length - ETHERNET_HEADER;
        // The ports where an IP header without a length would have them end, and UDP as its protocol.
        datagram.fill(0, 0, size);
        datagram.set([0, 67, 0, 68]);
        datagram[9] = 17;
        return size;
      });
    }
    net.outbox.flush();
    expect(await net.hear(2)).toEqual([
      ["10.201.9.1", [1]],
      ["10.201.9.1", [2]],
    ]);
    expect(net.tap.countRequests()).toBe(0);
  },
);

test("only a request of a guest without an address counts, and only once", async () => {
  using net = await tapped();
  net.send(REQUEST, clientPacket({ mac: client(6) }));
  net.send(REQUEST, clientPacket({ mac: GUEST, giaddr: "10.92.0.9" }));
  net.send(REQUEST, DISCOVER.slice(0, 24));
  net.send({ ...REQUEST, source: REPLY.source }, DISCOVER);
  net.send({ ...REQUEST, destination: REPLY.source }, DISCOVER);
  net.send({ ...REQUEST, destinationPort: 53 }, DISCOVER);
  net.send(REQUEST, DISCOVER);
  net.send(REPLY, Uint8Array.of(1));
  await net.hear(1);
  expect([net.tap.countRequests(), net.tap.countRequests()]).toEqual([1, 0]);
});

test("a reply is heard behind the requests of 1,000 VMs", async () => {
  using net = await tapped();
  net.send(REQUEST, DISCOVER, 2_000);
  net.send(REPLY, Uint8Array.of(1));
  expect(await net.hear(1)).toEqual([["10.201.9.1", [1]]]);
  expect(net.tap.countRequests()).toBe(2_000);
});

test("a flood of replies hides requests for one count only, and is heard again afterwards", async () => {
  using net = await tapped();
  const flood = () => net.send(REPLY, DISCOVER, 6_000);
  flood();
  expect(await net.hear(64)).toHaveLength(64);
  net.tap.countRequests();
  net.tap.hear();
  flood();
  net.send(REQUEST, DISCOVER);
  expect(await waitFor(() => net.tap.countRequests() > 0, { what: "the request" })).toBe(true);
  net.send(REPLY, Uint8Array.of(1));
  expect(await net.hear(1)).toEqual([["10.201.9.1", [1]]]);
});

test("a reply that came before the link was down is heard at the next call", async () => {
  using net = await tapped();
  net.send(REPLY, Uint8Array.of(1));
  // This waits for the frames that are under way.
  setLink("there", "down");
  setLink("there", "up");
  expect(net.tap.hear()).toHaveLength(1);
});
