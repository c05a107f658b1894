// Real TCP and UDP between the guests of three nodes without a cloud, before and after a VM migrates. Sources stay as they are.

import { beforeAll, test } from "vitest";
import { enterFreshNamespace } from "#test/kit/fresh-namespace.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { addNatNic } from "#test/kit/routed-cluster.ts";
import { expectAllPaths, startPod, startVm } from "./across-nodes.ts";

beforeAll(enterFreshNamespace);

test.concurrent.for([
  ["etcd", [], "two NICs"],
  ["redis", ["--guest-isolation=false"], "one NIC"],
] as const)(
  "%s %j, %s: every guest reaches every other, wherever a VM migrates",
  async ([kind, more, layout]) => {
    await using undo = new AsyncDisposableStack();
    const flags = ["--follow", ...more];
    const { nodes } = undo.use(await localCluster(kind, [flags, flags, flags]));
    if (layout === "two NICs") for (const node of nodes) await addNatNic(undo, node);
    const [one, two, three] = [nodes[0]!, nodes[1]!, nodes[2]!];
    const moving = await startVm(undo, one, "52:54:00:00:01:01");
    const guests = [
      moving,
      await startVm(undo, one, "52:54:00:00:01:02"),
      await startVm(undo, two, "52:54:00:00:02:01"),
      await startPod(undo, one),
      await startPod(undo, three),
    ];
    await expectAllPaths(guests, "at the start");
    for (const node of [two, three, one]) {
      moving.migrate(node);
      await expectAllPaths(guests, `on ${node.name}`);
      if (node !== two) continue;
      await Promise.all([one, two].map(({ broker }) => broker.kill().then(() => broker.start())));
      await expectAllPaths(guests, "after a restart of both brokers");
    }
  },
);
