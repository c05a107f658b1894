// Partners of a floating address must hear each other under a restricting default, or each would take the address.

import { expect, test } from "vitest";
import { sh } from "#test/e2e/linux-vm.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type Guest, PRIVATE, openSite, six } from "./site.ts";
import { probe } from "./wire.ts";

/** Sends one packet of VRRP's protocol to each address. Its first byte is the address's position. */
const SEND = `
import socket, sys
for at, to in enumerate(sys.argv[1:]):
    raw = socket.socket(socket.AF_INET6 if ":" in to else socket.AF_INET, socket.SOCK_RAW, 112)
    raw.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"eth0")
    if ":" in to:
        raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS, 255)
        raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
    raw.sendto(bytes([at + 1] * 8), (to, 0))
`;
const LISTEN = `
ip address add 224.0.0.18/32 dev eth0 autojoin; ip address add ff02::12/128 dev eth0 autojoin
nft 'add table inet seen; add set inet seen first { typeof @th,0,8; flags dynamic; }
  add chain inet seen in { type filter hook prerouting priority 0; }
  add rule inet seen in meta l4proto 112 add @first { @th,0,8 }'`;

const heard = async (vm: Guest) =>
  (await sh(vm, "nft list set inet seen first")).match(/0x\w+/g)?.length ?? 0;
const linkLocalOf = (vm: Guest) =>
  waitFor(
    async () => /fe80[\w:]+/.exec(await sh(vm, "ip -6 address show dev eth0 -tentative"))?.[0],
    { what: "the link-local address" },
  );

test.each([false, true])(
  "with br_netfilter %s, VRRP passes between partners in every form, and to no other VM",
  async (bridgeNetfilter) => {
    await using site = await openSite({
      config: { "vm-policy": "closed" },
      ipv6: true,
      bridgeNetfilter,
    });
    const { node } = site;
    const [sender, partner, other] = [await site.boot(2), await site.boot(3), await site.boot(4)];
    await linkLocalOf(sender);
    const targets = ["224.0.0.18", "ff02::12"];
    for (const vm of [other, partner]) {
      await sh(vm, LISTEN);
      targets.push(vm.ip, six(vm.ip), await linkLocalOf(vm));
    }

    const members = `${sender.mac},${partner.mac}`;
    await node.cocoonNet("reserve", "10.94.0.6", "--floating", "--vm", members);
    await waitFor(
      async () => {
        await sender.namespace.exec(["/usr/bin/python3", "-Sc", SEND, ...targets]);
        return (await heard(partner)) === 5;
      },
      { what: "every form of VRRP" },
    );
    expect(await probe(sender, "tcp", partner.ip, 443)).toBe("refused");
    expect(await heard(other)).toBe(0);

    await node.cocoonNet("reserve", "--remove", "10.94.0.6");
    expect(await sh(node, "nft list set inet cocoon-net-policy partners4")).not.toContain("10.94");
  },
);

test("with br_netfilter, a forbidden connection to a Service on another host fails at once", async () => {
  await using site = await openSite({ config: { "vm-policy": "public" }, bridgeNetfilter: true });
  const vm = await site.boot(2);
  await sh(site.node, `iptables -t nat -A PREROUTING -d 10.96.0.1 -j DNAT --to ${PRIVATE}`);
  expect(await probe(vm, "tcp", "10.96.0.1", 443)).toBe("refused");
});
