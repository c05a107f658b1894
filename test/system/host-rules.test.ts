// The host's FORWARD rules decide before our ACCEPT, and no ACCEPT of the host overrides our drops.

import { describe, expect, it } from "vitest";
import { applyNode } from "#broker/node/apply.ts";
import { run } from "#test/kit/fresh-namespace.ts";
import { network, openNode, rulesOf } from "./node-fixture.ts";
import { addGuest, openOutside } from "./peers.ts";

const OUTSIDE = "203.0.113.2";
const DROPPED = "192.0.2.1";

describe.each(["nft", "legacy"] as const)("iptables-%s", (backend) => {
  const iptables = (line: string) => run(`iptables-${backend} ${line}`);

  it("an appended rule stops one guest, while a final REJECT stops none", async () => {
    await using node = openNode();
    iptables("-A FORWARD -m conntrack --ctstate INVALID -j DROP");
    await applyNode(network, node.ports);
    using _ = openOutside();
    using one = await addGuest("a", "10.9.0.5");
    using two = await addGuest("b", "10.9.0.6");
    iptables("-A FORWARD -s 10.9.0.5 -j REJECT");
    iptables("-A FORWARD -j REJECT");
    expect((await applyNode(network, node.ports)).problems).toEqual([]);
    expect([one.pings(OUTSIDE), two.pings(OUTSIDE)]).toEqual([false, true]);
    expect((await applyNode(network, node.ports)).made).toEqual([]);

    iptables("-I FORWARD -j REJECT");
    const { problems } = await applyNode(network, node.ports);
    expect(two.pings(OUTSIDE)).toBe(false);
    expect(problems.map(({ error }) => error.message)).toEqual([
      expect.stringMatching(/"-j REJECT .*" in FORWARD stops VMs' packets/),
    ]);
  });

  it("an earlier release's chain moves behind the host's rules, and its drops hold against any ACCEPT", async () => {
    await using node = openNode();
    iptables("-N COCOON-NET-FORWARD");
    iptables("-A COCOON-NET-FORWARD -d 192.0.2.0/24 -i cni0 -j DROP");
    iptables("-A COCOON-NET-FORWARD -i cni0 -o uplink -j ACCEPT");
    iptables("-A FORWARD -j COCOON-NET-FORWARD");
    iptables("-A FORWARD -s 10.9.0.6 -j DROP");
    await applyNode(network, node.ports);
    expect(iptables("-S FORWARD")).toMatch(/-j DROP\n-A FORWARD -j COCOON-NET-FORWARD\n$/);
    using _ = openOutside();
    using guest = await addGuest("a", "10.9.0.5");
    iptables("-I FORWARD -j ACCEPT");
    expect([guest.pings(OUTSIDE), guest.pings(DROPPED)]).toEqual([true, false]);

    await applyNode({ ...network, dropCidrs: [] }, node.ports);
    expect(guest.pings(DROPPED)).toBe(true);
    expect(rulesOf(backend)).not.toContain("COCOON-NET-DROP");
  });
});

it("isolated guests get no ICMP redirect", async () => {
  await using node = openNode();
  await applyNode({ ...network, guestIsolation: true }, node.ports);
  using one = await addGuest("a", "10.9.0.5");
  using _ = await addGuest("b", "10.9.0.6");
  for (const port of ["porta", "portb"]) run(`bridge link set dev ${port} isolated on`);
  const printed = run(`ip netns exec ${one.namespace} ping -c 3 -i 0.1 -W 5 10.9.0.6`);
  expect(printed).toContain("3 received");
  expect(printed).not.toContain("Redirect");
});

it("DNAT to a guest is reported while br_netfilter is off, unless only outside hosts use it", async () => {
  await using node = openNode();
  const items = async () => (await applyNode(network, node.ports)).problems.map(({ item }) => item);
  run("sysctl -qw net.bridge.bridge-nf-call-iptables=0");
  run("iptables -t nat -A PREROUTING -i uplink -j DNAT --to-destination 10.9.0.5");
  run("iptables -t nat -A PREROUTING -d 10.96.0.2 -j DNAT --to-destination 172.17.0.2");
  expect(await items()).toEqual([]);
  run("iptables -t nat -A PREROUTING -d 10.96.0.1 -j DNAT --to-destination 10.9.0.5");
  expect(await items()).toEqual(["br_netfilter"]);
  run("sysctl -qw net.bridge.bridge-nf-call-iptables=1");
  expect(await items()).toEqual([]);
});
