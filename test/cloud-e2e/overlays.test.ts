// The broker with the variables of deploy/node/gke and deploy/node/volcengine, on the fake clouds.

import { existsSync } from "node:fs";
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { CONFIG } from "#test/kit/central-store.ts";
import { joinByVeth, namespaces } from "#test/kit/namespaces.ts";
import { openNodePod } from "#test/kit/node-pod.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { poolPath, readPool } from "./answers.ts";
import { openGkeWorld } from "./gke-world.ts";
import { AT_ONCE } from "./volcengine-scenario.ts";
import { openVolcengineWorld } from "./volcengine-world.ts";
import type { World } from "./world.ts";

const NAME = "node-1";
const CLOUDS = [
  ["gke", openGkeWorld, "cni0"],
  ["volcengine", () => openVolcengineWorld({ settings: AT_ONCE }), "cocoon0"],
] as const;
const nodeWith = (annotations: object) => [{ metadata: { name: NAME, annotations } }];

/** A VM on the bridge gets a lease, and a host of the VPC reaches it. */
async function expectServedVm({ node, vpc }: World, bridge: string): Promise<void> {
  await using net = await namespaces("vm");
  await joinByVeth(
    { namespace: node.namespace, link: "vm0", bridge },
    { namespace: net.vm, link: "eth0" },
  );
  const script = join(node.folder, "bound");
  const configure = "ip address add $ip/$mask dev eth0; ip route add default via $router; echo $ip";
  await writeFile(script, `#!/bin/sh\n[ $1 != bound ] || { ${configure}; }`, { mode: 0o755 });
  const ip = await net.vm.exec(["busybox", "udhcpc", "-fnq", "-T1", "-t100", "-s", script]);
  await vpc.exec(["ping", "-c1", "-w60", ip.trim()]);
}

test.each(oneOf(CLOUDS))(
  "on %s the pod waits for the annotation, runs init, and never becomes the pods' network",
  async (overlay, open, bridge) => {
    await using world = await open();
    const { node } = world;
    const pod = await openNodePod(node, NAME, overlay);
    await pod.setNodes(nodeWith({}));
    await using broker = pod.start();
    await expect
      .poll(() => broker.stderr())
      .toContain(`kubectl annotate node ${NAME} cocoon-net/subnet=`);
    expect(existsSync(poolPath(node))).toBe(false);

    await pod.setNodes(nodeWith({ "cocoon-net/subnet": world.subnet }));
    await expect.poll(() => broker.stderr()).toContain('"serving"');
    await expectServedVm(world, bridge);
    expect(await readdir(node.paths.conflists)).toEqual([]);

    await writeFile(join(node.paths.conflists, "10-pods.conflist"), '{"name":"pods"}');
    await expect
      .poll(() => readdir(node.paths.conflists))
      .toEqual(["10-pods.conflist", "30-cocoon-dhcp.conflist"]);
  },
);

test.each(oneOf(CLOUDS))(
  "on %s a pod with a store takes its subnet from the cluster",
  async (overlay, open, bridge) => {
    await using world = await open();
    const { node, subnet } = world;
    const store = `embedded:${join(node.folder, "store")}`;
    {
      await using cluster = await smallCluster(store);
      await cluster.put(cluster.central.keys.config, { ...CONFIG, parentCIDRs: [subnet] });
    }
    const pod = await openNodePod(node, NAME, overlay);
    await pod.setNodes(nodeWith({}));
    await using broker = pod.start({ COCOON_NET_STORE: store });
    await expect.poll(() => broker.stderr()).toContain('"serving"');
    expect((await readPool(node)).subnet).toBe(subnet);
    await expectServedVm(world, bridge);
  },
);
