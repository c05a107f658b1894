// What was read of the kernel is kept for exactly as long as it holds, whoever changes it.

import { expect, test } from "vitest";
import { openNetlink } from "#broker/linux/netlink/netlink.ts";
import { openNodePorts, rememberNodePorts } from "#broker/linux/node-ports.ts";
import { countChanges, untilChanged } from "#broker/linux/netlink/unchanged.ts";
import { enterNamespaceWithoutIpv6, run } from "#test/kit/fresh-namespace.ts";

/** netlink has 32 protocols at most, and this number stands for none. */
const UNKNOWN_PROTOCOL = 31;
const FILTERED = "FORWARD -s 192.0.2.7/32 -j DROP";

const changes = [
  {
    what: "links",
    by: ["ip link add other type bridge", "ip link set other up", "ip link del other"],
  },
  { what: "addresses", by: ["ip addr add 10.9.0.1/24 dev lo", "ip addr del 10.9.0.1/24 dev lo"] },
  { what: "iptables", by: [`iptables-nft -A ${FILTERED}`, `iptables-nft -D ${FILTERED}`] },
  { what: "legacy iptables", by: [`iptables-legacy -A ${FILTERED}`] },
];

test.each(changes)("$what: read anew after each change, and only then", async ({ by }) => {
  enterNamespaceWithoutIpv6();
  await using netlink = openNetlink();
  const real = openNodePorts(netlink, "/nowhere");
  using ports = rememberNodePorts(real);
  const look = async ({ links, firewall }: typeof real) => [
    await links.observe(),
    await firewall.observe(),
  ];
  for (const command of by) {
    const before = await look(ports);
    const again = await look(ports);
    expect(again.map((one, index) => one === before[index])).toEqual([true, true]);
    run(command);
    expect(await look(ports)).toEqual(await look(real));
    expect(await look(ports)).not.toEqual(before);
  }
});

test("what a kernel without netfilter cannot tell of is read each time", async () => {
  using changes = countChanges({ protocol: UNKNOWN_PROTOCOL, groups: [1] });
  let readings = 0;
  const read = untilChanged(changes.count, async () => (readings += 1));
  expect([await read(), await read()]).toEqual([1, 2]);
});
