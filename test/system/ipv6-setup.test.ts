// The IPv6 set-up on both backends of ip6tables, and when its drop rules cannot be written.

import { expect, test } from "vitest";
import { applyNode } from "#broker/node/apply.ts";
import { teardownNode } from "#broker/node/teardown.ts";
import { run } from "#test/kit/fresh-namespace.ts";
import { network, openNode, prefix } from "./node-fixture.ts";

const dual = {
  ...network,
  ipv6Prefix: prefix("fd00:9::/64"),
  clusterCidrs: [prefix("10.9.0.0/16"), prefix("fd00:9::a09:0/112")],
  dropInternalAccess: true,
};

test.each(["nft", "legacy"])("%s: the rules are written once, and removed", async (backend) => {
  await using node = openNode();
  run(`ip6tables-${backend} -A FORWARD -j REJECT`);
  expect((await applyNode(dual, node.ports)).problems).toEqual([]);
  expect(run(`ip6tables-${backend} -S FORWARD`)).toMatch(/COCOON-NET-FORWARD\n.*REJECT/);
  expect((await applyNode(dual, node.ports)).made).toEqual([]);
  // Without the prefix, node.json still leads to the rules.
  await teardownNode(network, node.ports, node.routes, "rules");
  expect(run(`ip6tables-${backend}-save`)).not.toContain("COCOON");
});

test("without its drop rules the bridge takes no IPv6, and IPv4 stays", async () => {
  await using node = openNode();
  const { ipv6 } = node.ports;
  const firewall = { ...ipv6.firewall, restore: () => Promise.reject(new Error("refused")) };
  const report = await applyNode(dual, { ...node.ports, ipv6: { ...ipv6, firewall } });
  expect(report.problems.map(({ item }) => item)).toEqual(["IPv6"]);
  const switches = "sysctl -n net.ipv6.conf.cni0.disable_ipv6 net.ipv4.conf.cni0.forwarding";
  expect(run(switches)).toBe("1\n1\n");
  expect((await applyNode(dual, node.ports)).problems).toEqual([]);
  expect(run("ip -6 address show cni0")).toContain("fd00:9::a09:1/120");
});
