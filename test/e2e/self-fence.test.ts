// A broker that stands still while its node's subnet is given to another: when it goes on, it gives nothing of it to anybody.
import { expect, test } from "vitest";
import { fencedAfter } from "#core/cluster/reclaim-rules.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { bindGuest } from "./dhcp-clients.ts";
import { addPod, addressOf, callNetwork } from "./runtime.ts";

const FENCE_S = 3;
const THRESHOLDS = `session=2,fence=${FENCE_S}`;

test("a stopped process that resumes after its block was freed gives nothing away, and lets go of what it had", async () => {
  await using node = await startNode({
    async prepare(node, stack) {
      const { namespace, env } = node;
      const store = stack.use(await centralServers["etcd"]!({ namespace, ip: "127.0.0.1" }));
      env["COCOON_NET_STORE"] = store.url;
      const parent = ["--parent", "10.94.0.0/16"];
      const rules = ["--reclaim", "automatic", "--threshold", THRESHOLDS];
      await node.cocoonNet("cluster", "init", ...parent, ...rules);
    },
  });
  await using undo = new AsyncDisposableStack();
  const net = undo.use(await namespaces("first", "second"));
  const first = { id: "first", namespace: net.first };
  // So short a fence closes on a busy machine too, until the store has been heard of again.
  const added = await waitFor(() => addPod(node, first).catch(() => false as const), {
    what: "an address",
  });
  const held = addressOf(added);
  const seen = async () => JSON.parse(await node.cocoonNet("nodes", "-o", "json"))[0];
  await waitFor(async () => (await seen()).fence === FENCE_S, { what: "the node's promise" });

  process.kill(node.broker.pid(), "SIGSTOP");
  undo.defer(() => void process.kill(node.broker.pid(), "SIGCONT"));
  const guest = await node.plugGuest("guest", "02:00:5e:10:00:07");
  await using client = await bindGuest("udhcpc", guest, node.folder);
  const asked = callNetwork(node, "ADD", { id: "second", namespace: net.second });
  await waitFor(async () => (await seen()).status === "Suspect", { what: "its silence" });
  await new Promise((resolve) => setTimeout(resolve, fencedAfter(FENCE_S) * 1_000));
  await node.cocoonNet("node", "forget", "node", "--confirm-powered-off");
  process.kill(node.broker.pid(), "SIGCONT");

  const answer = await asked;
  expect(answer.code).toBe(1);
  expect(JSON.parse(answer.stdout)).toMatchObject({ code: 11 });
  await waitFor(async () => (await node.lease(held))?.state !== "leased", {
    what: `${held} to be let go`,
  });
  await expect.poll(() => node.routeOf(held)).toBe("");
  expect((await node.leases()).filter(({ state }) => state === "leased")).toEqual([]);
  expect(client.said()).not.toMatch(/lease of/);
  expect(await node.cocoonNet("status")).toMatch(/accepts no new pods or VMs: .*forgotten/);
});
