// A request that reaches the bound socket before the server runs is delivered when it does.

import { expect, test } from "vitest";
import { openDhcpSocket } from "#broker/linux/packets/dhcp-socket.ts";
import { enterNamespace } from "#test/kit/fresh-namespace.ts";
import { ip } from "#core/address/address.ts";
import { client, clientPacket } from "#test/kit/client-packet.ts";
import { addBridge, namespaces } from "#test/kit/namespaces.ts";
import { plug, sendRaw } from "./dhcp-setting.ts";

test("early requests wait for the server, in their order", async () => {
  await using net = await namespaces("node", "guest");
  await addBridge(net.node, "cni0", "10.92.0.1/24");
  await plug(net);
  const open = () => {
    using _inside = enterNamespace(net.node.path);
    const address = ip("10.92.0.1");
    return openDhcpSocket({ bridge: "cni0", address, allowRelay: false, trouble: () => {} });
  };
  await using socket = await open();
  const packets = [1, 2].map((xid) => clientPacket({ mac: client(5), xid }));
  for (const packet of packets) await sendRaw(net.guest, packet);
  await expect.poll(() => socket.counters().received).toBe(2);

  const delivered: string[] = [];
  socket.receive((datagram) => delivered.push(Buffer.from(datagram).toString("hex")));
  expect(delivered).toEqual(packets.map((packet) => Buffer.from(packet).toString("hex")));
});
