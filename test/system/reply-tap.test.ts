// What the kernel's filter takes for a server's reply and what is none: it hides nothing that came beside it.

import { expect, test } from "vitest";
import { linkIndex } from "#broker/linux/packets/dhcp-libc.ts";
import { writeDatagram } from "#broker/linux/packets/ip-datagram.ts";
import { PacketOutbox } from "#broker/linux/packets/packet-outbox.ts";
import { openReplyTap } from "#broker/linux/packets/reply-tap.ts";
import { addVethPair, enterNamespaceWithoutIpv6 } from "#test/kit/fresh-namespace.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const FLOW = { source: 0x0ac90901, destination: 0xffffffff, sourcePort: 67, destinationPort: 68 };
const ETHERNET_HEADER = 14;

test.each([24, 29, 33, 41])(
  "a frame of %i bytes without its headers is passed over",
  async (length) => {
    enterNamespaceWithoutIpv6();
    await addVethPair();
    using tap = openReplyTap("there");
    expect(tap.hear()).toEqual([]);
    const outbox = new PacketOutbox(linkIndex("here"));
    const everyone = new Uint8Array(6).fill(0xff);
    for (const message of [Uint8Array.of(1), Uint8Array.of(2)]) {
      outbox.add(everyone, (datagram) => writeDatagram(datagram, FLOW, message));
      outbox.add(everyone, (datagram) => {
        const size = length - ETHERNET_HEADER;
        // The ports where an IP header without a length would have them end, and UDP as its protocol.
        datagram.fill(0, 0, size);
        datagram.set([0, 67, 0, 68]);
        datagram[9] = 17;
        return size;
      });
    }
    outbox.flush();
    const heard: unknown[] = [];
    // A busy kernel delivers a moment later.
    await waitFor(
      () => heard.push(...tap.hear().map(({ source, message }) => [source, [...message]])) >= 2,
      { what: "two replies" },
    );
    expect(heard).toEqual([
      ["10.201.9.1", [1]],
      ["10.201.9.1", [2]],
    ]);
    outbox.close();
  },
);
