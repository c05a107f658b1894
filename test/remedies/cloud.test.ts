// The remedies of nodes in the fake clouds.

import { expect } from "vitest";
import { readPool } from "#test/cloud-e2e/answers.ts";
import { GKE_NODE, openGkeWorld } from "#test/cloud-e2e/gke-world.ts";
import { killAt } from "#test/cloud-e2e/kill.ts";
import { AT_ONCE } from "#test/cloud-e2e/volcengine-scenario.ts";
import { openVolcengineWorld } from "#test/cloud-e2e/volcengine-world.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import type { Node } from "#test/kit/node.ts";
import { callPlugin } from "#test/kit/plugin-call.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { DOCTOR, scenarios } from "./stage.ts";

const from = DOCTOR;
const code = "pool-full";
const fill = (node: Node, id = "first") =>
  callPlugin(node, node.namespace.path, { verb: "ADD", id });

scenarios({
  async "init and teardown were interrupted"() {
    await using world = await openGkeWorld();
    const { node } = world;
    const point = { action: "instances.updateNetworkInterface", nth: 1, when: "after" } as const;
    await killAt(world, { command: "init", ...point });
    await followRemedy(node, "provisioning/interrupted", { from });
    expect((await readPool(node)).ips).toHaveLength(world.poolSize);
    await world.fake.forgetCalls();
    await killAt(world, { command: "teardown", ...point });
    await followRemedy(node, "provisioning/interrupted", { from, mayRemove: /./ });
    expect(await world.leftovers()).toEqual([]);
  },

  async "init would get, and then gets, less than it asks for"() {
    await using world = await openVolcengineWorld({ settings: AT_ONCE });
    const { node } = world;
    const asked = `doctor --platform volcengine --subnet ${world.subnet}`;
    await followRemedy(node, "init/warned", { from: asked, shows: /warning/ });
    const quota = (enisPerAccount: number) =>
      world.fake.change({ kind: "settings", settings: { enisPerAccount } });
    await quota(2);
    await node.tryCocoonNet(...world.init);
    await followRemedy(node, "provisioning/degraded", { from, first: () => quota(100) });
  },

  async "a full pool on Volcengine"() {
    await using world = await openVolcengineWorld({ settings: AT_ONCE, poolSize: 1 });
    await world.node.cocoonNet(...world.init);
    await using broker = await startBroker(world.node);
    const node = { ...world.node, broker };
    await fill(node);
    await followRemedy(node, "enlarge/interfaces", { code });
  },

  async "a full pool of an adopted GKE node"() {
    await using world = await openGkeWorld();
    const { fake } = world;
    const [rangeName, block] = ["cocoon-pods", "10.205.101.0/24"];
    const range = { subnetwork: "nodes", rangeName, ipCidrRange: "10.205.96.0/19" };
    await fake.change({ kind: "add-secondary-range", ...range });
    const attach = (ipCidrRange: string) => {
      const alias = { ipCidrRange, subnetworkRangeName: rangeName };
      return fake.change({ kind: "add-foreign-alias", instance: GKE_NODE, alias });
    };
    await attach(world.subnet);
    await world.node.cocoonNet(
      ...`adopt --platform gke --subnet ${world.subnet} --pool-size 1`.split(" "),
    );
    await using broker = await startBroker(world.node);
    const node = { ...world.node, broker };
    await fill(node);
    const blanks = { "<cidr>": block };
    await followRemedy(node, "enlarge/attached", { code, blanks, first: () => attach(block) });
  },
});
