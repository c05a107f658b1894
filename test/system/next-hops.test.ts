// A Node's InternalIP may be a virtual address. The next hop is the address that stays with the node.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import type { PeerList } from "#core/cluster/peer-routes.ts";
import { sendEchoes } from "#broker/linux/icmp-echo.ts";
import { createNextHops } from "#broker/peers/next-hops.ts";
import { sh } from "#test/e2e/linux-vm.ts";
import { enterNamespace } from "#test/kit/fresh-namespace.ts";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";

const at = (host: number) => `192.0.2.${host}`;
const VIRTUAL = at(100);

/** Node 1 has the first address as its InternalIP, and node 2 the second. */
const nodes = (...addresses: string[]): PeerList => ({
  ranges: [],
  peers: addresses.map((address, place) => ({
    node: `node-${place + 1}`,
    address: ip(address),
    blocks: [parsePrefix(`10.244.${place + 1}.0/24`)!],
  })),
});

function follow(namespace: NetworkNamespace, stored?: PeerList) {
  const published: string[] = [];
  const hops = createNextHops({
    echo(echoes) {
      using _inside = enterNamespace(namespace.path);
      return sendEchoes(echoes);
    },
    stored,
    publish: ({ peers }) => published.push(peers.map(({ address }) => address).join(" ")),
    log: () => {},
  });
  const stop = new AbortController();
  const running = hops.run(stop.signal);
  return { ...hops, published, [Symbol.asyncDispose]: () => (stop.abort(), running) };
}

test("a virtual address is not the next hop, before or after it moves, or after a restart", async () => {
  await using net = await namespaces("own", "first", "second");
  const own = { namespace: net.own };
  const [first, second] = [{ namespace: net.first }, { namespace: net.second }];
  await sh(own, `ip link add lan up type bridge; ip address add ${at(9)}/24 dev lan`);
  for (const [place, peer] of [first, second].entries()) {
    const number = place + 1;
    await sh(
      own,
      `ip link add p${number} up master lan type veth peer name eth0 netns ${peer.namespace.path}`,
    );
    // The virtual address comes first, so that the kubelet would choose it.
    if (peer === first) await sh(peer, `ip address add ${VIRTUAL}/32 dev eth0`);
    await sh(
      peer,
      `ip address add ${at(number)}/24 dev eth0; ip link set eth0 up
      ip link add cni0 up type bridge; ip address add 10.244.${number}.1/24 dev cni0
      ip route add 10.244.${3 - number}.0/24 via ${at(3 - number)}
      sysctl -qw net.ipv4.ip_forward=1 net.ipv4.icmp_ratelimit=0`,
    );
    await expect
      .poll(async () => (await net.own.attempt(["ping", "-c1", "-W1", at(number)])).code)
      .toBe(0);
  }
  await sh(own, `ip route add default via ${at(254)}`);
  const real = `${at(1)} ${at(2)}`;

  await using hops = follow(net.own);
  hops.set(nodes(VIRTUAL, at(2)));
  await expect.poll(() => hops.published).toEqual(["", real]);

  // For a moment, both Nodes report the virtual address.
  await sh(first, `ip address delete ${VIRTUAL}/32 dev eth0`);
  await sh(second, `ip address add ${VIRTUAL}/32 dev eth0`);
  await sh(own, "ip neighbour flush dev lan");
  hops.set(nodes(VIRTUAL, VIRTUAL));
  expect(hops.published.at(-1)).toBe(real);

  // The third Node has a new address and does not answer, so its InternalIP applies.
  await using restarted = follow(net.own, nodes(at(1), at(2), at(3)));
  restarted.set(nodes(VIRTUAL, VIRTUAL, at(4)));
  await expect.poll(() => restarted.published).toEqual([`${real} ${at(3)}`, `${real} ${at(4)}`]);
  expect(new Set(hops.published)).toEqual(new Set(["", real]));

  // The machine that has the virtual address now does not serve the first block.
  await using stale = follow(net.own);
  stale.set(nodes(VIRTUAL, VIRTUAL));
  await expect.poll(() => stale.published.at(-1)).toBe(`${VIRTUAL} ${at(2)}`);
});

test("many silent peers are routed at once, and stay routed while they are asked", async () => {
  const sizes: number[] = [];
  let asked = 0;
  const hops = createNextHops({
    echo: async () => (asked++, []),
    stored: undefined,
    publish: ({ peers }) => sizes.push(peers.length),
    log: () => {},
  });
  const stop = new AbortController();
  hops.set(nodes(...Array.from({ length: 100 }, (_, place) => at(place + 1))));
  const running = hops.run(stop.signal);
  await expect.poll(() => asked).toBeGreaterThanOrEqual(100);
  stop.abort();
  await running;
  expect(sizes).toEqual([100]);
});
