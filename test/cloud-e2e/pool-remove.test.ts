// pool remove on GKE: the alias range leaves the machine only when the block is unused.

import { join } from "node:path";
import { expect, test } from "vitest";
import { createApiClient } from "#api/client.ts";
import { readPoolFile } from "#state/pool-file.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { callPlugin } from "#test/kit/plugin-call.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { poolPath } from "./answers.ts";
import { openGkeWorld } from "./gke-world.ts";
import { plugGuest, reach } from "./serving.ts";

const [RANGE, USED, UNUSED] = ["10.205.96.0/19", "10.205.101.0/24", "10.205.102.0/24"];

test.each(oneOf([true, false]))(
  "GKE, store %s: an unused block is detached, also after a refusal, and a draining one stays reachable",
  async (hasStore) => {
    await using world = await openGkeWorld({ poolSize: 1 });
    const { node, fake } = world;
    const range = { subnetwork: "nodes", rangeName: "cocoon-pods", ipCidrRange: RANGE };
    await fake.change({ kind: "add-secondary-range", ...range });
    const flags = hasStore ? ["--store", `embedded:${join(node.folder, "store")}`] : [];
    if (hasStore) await node.cocoonNet("cluster", "init", "--parent", RANGE, ...flags);
    await node.cocoonNet(...world.init, ...flags);
    await using _broker = await startBroker({ ...node, flags });
    const status = () => createApiClient(node.paths.socket).status();
    if (hasStore) await expect.poll(async () => (await status()).cluster?.member).toBe(true);
    const blocks = async () =>
      (await readPoolFile(poolPath(node)))?.blocks.map((one) => one.subnet);
    const attached = async () => JSON.stringify(await world.leftovers());
    await callPlugin(node, node.namespace.path, { verb: "ADD", id: "first" });
    await node.cocoonNet("pool", "add", USED);
    await using guest = await plugGuest(world, 1);
    await node.cocoonNet("pool", "add", UNUSED);
    expect(await attached()).toContain(UNUSED);

    expect(await node.cocoonNet("pool", "remove", USED)).toContain(guest.address);
    await fake.fail({ call: "instances.updateNetworkInterface", nth: 1, kind: "denied" });
    expect(await node.tryCocoonNet("pool", "remove", UNUSED)).toMatchObject({ code: 6 });
    await expect.poll(blocks).toEqual([USED]);
    expect(await attached()).not.toContain(UNUSED);
    expect(await attached()).toContain(world.subnet);
    expect((await reach(world, guest)).inside).toMatchObject({ from: guest.address });

    await node.cocoonNet("pool", "add", UNUSED);
    expect(await node.cocoonNet("pool", "remove", UNUSED)).toContain("Removed");
    expect(await attached()).not.toContain(UNUSED);
    expect(await fake.unexpected()).toEqual([]);
  },
);
