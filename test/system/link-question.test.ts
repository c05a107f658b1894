// The check for an old disk says when it could not ask every machine.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { linkWitness } from "#broker/linux/evidence/link-question.ts";
import { openNetlink } from "#broker/linux/netlink/netlink.ts";
import { enterNamespaceWithoutIpv6, run } from "#test/kit/fresh-namespace.ts";
import { namespaces } from "#test/kit/namespaces.ts";

const [GATEWAY, MOVED] = [ip("10.9.0.1"), ip("10.9.0.7")];
const BLOCKS = [{ gateway: GATEWAY, addresses: () => [MOVED, ip("10.9.0.8")].values() }];

test("it reports machines beyond its limit, and frames that the link did not send", async () => {
  await using net = await namespaces("others");
  enterNamespaceWithoutIpv6();
  run(`ip link add here type veth peer name there netns ${net.others.path}`);
  run("ip address add 192.0.2.1/24 dev here");
  run("ip link set here up");
  const there = (...lines: string[]) => run(`ip -n ${net.others.name} -batch -`, lines.join("\n"));
  run(`ip netns exec ${net.others.name} sysctl -qw net.ipv4.conf.all.rp_filter=0`);
  there("link set there up", "address add 192.0.2.2/24 dev there");
  there(`address add ${GATEWAY}/32 dev lo`, `address add ${MOVED}/32 dev lo`);
  await using netlink = openNetlink();
  async function ask() {
    const warnings: string[] = [];
    const warn = (text: string) => void warnings.push(text);
    const choice = { nic: "here", unused: ip("10.9.0.0"), patience: 100, warn };
    return { hosted: [...(await linkWitness(netlink, choice).hosted(BLOCKS))], warnings };
  }
  await expect.poll(ask).toEqual({ hosted: [MOVED], warnings: [] });

  // Each interface answers with its own MAC.
  there(...Array.from({ length: 256 }, (_, n) => `link add m${n} link there up type macvlan`));
  await expect.poll(ask).toEqual({
    hosted: [MOVED],
    warnings: [
      "257 machines have a gateway of this node, and only 256 are asked for moved addresses",
    ],
  });

  run("ip link set here down");
  expect(await ask()).toEqual({
    hosted: [],
    warnings: ["here did not send 6 ARP requests, so answers may be missing"],
  });
});
