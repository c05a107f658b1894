// The manual's BGP recipe with real BIRD on two nodes behind a router.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { ROUTER } from "#test/demo/site.ts";
import { enterFreshNamespace } from "#test/kit/fresh-namespace.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { nodeAddress, putBehindRouter, sh, statusOf } from "#test/kit/routed-cluster.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { expectAllPaths, startPod, startVm } from "#test/traffic/across-nodes.ts";

beforeAll(enterFreshNamespace);

const RECIPE =
  /```\n(router id.*?)```/s.exec(readFileSync("docs/routed-networks.md", "utf8"))?.[1] ?? "";
const INSIDE = "192.168.50.0/24";
const ROUTER_CONFIG = `router id ${ROUTER};
protocol device {}
protocol kernel { ipv4 { export all; }; }
protocol bgp { local ${ROUTER} as 64513; neighbor range 192.0.2.0/24 as 64512; ipv4 { import all; export none; }; }`;

test("the router learns blocks and moved addresses, so a migrated VM outlives its home node", async () => {
  await using undo = new AsyncDisposableStack();
  const { nodes, site, folder } = undo.use(
    await localCluster("etcd", [
      ["--follow", "--bgp"],
      ["--follow", "--bgp"],
    ]),
  );
  const [home, other] = [nodes[0]!, nodes[1]!];
  function startBird(namespace: NetworkNamespace, name: string, config: string): void {
    const path = join(folder, name);
    writeFileSync(`${path}.conf`, config);
    undo.use(namespace.spawn(["bird", "-f", "-c", `${path}.conf`, "-s", `${path}.ctl`]));
  }
  const learns = (routes: readonly string[]) =>
    waitFor(
      async () => {
        const known = (await sh(site, "ip route show proto bird")).match(/^\S+ via \S+/gm) ?? [];
        return known.toSorted().join() === routes.toSorted().join();
      },
      { what: `the router to have exactly ${routes.join(", ")}` },
    );
  await Promise.all(nodes.map(putBehindRouter));
  startBird(site, "router", ROUTER_CONFIG);
  for (const node of nodes)
    startBird(node.namespace, node.name, RECIPE.replace("192.0.2.11", nodeAddress(node)));
  const vm = await startVm(undo, home, "52:54:00:00:01:01");
  const guests = [vm, await startPod(undo, home), await startPod(undo, other)];
  const blocks = await Promise.all(
    nodes.map(async (node) => `${(await statusOf(node)).block} via ${nodeAddress(node)}`),
  );
  await learns(blocks);
  await expectAllPaths(guests, "at home");

  vm.migrate(other);
  await expectAllPaths(guests, "after the migration");
  await learns([...blocks, `${vm.end.address} via ${nodeAddress(other)}`]);
  for (const node of nodes)
    await expect.poll(async () => (await statusOf(node)).problems).toEqual([]);
  await home.plug("down");
  expect(await sh(site, `ping -c 1 -w 30 ${vm.end.address}`)).toContain(" 1 received");

  await home.plug("up");
  // The router's last ARP request may predate the link. It then refuses a new connection as unreachable.
  await expect
    .poll(() => sh(site, `ping -c 1 -w 1 ${nodeAddress(home)} || true`))
    .toContain(" 1 received");
  await other.cocoonNet("vm", "set", "r", "--mac", "52:54:00:00:01:01", "--source", INSIDE);
  await learns([
    ...blocks,
    `${vm.end.address} via ${nodeAddress(other)}`,
    `${INSIDE} via ${nodeAddress(other)}`,
  ]);
  vm.migrate(home);
  await expectAllPaths(guests, "back home");
  await learns([...blocks, `${INSIDE} via ${nodeAddress(home)}`]);
});
