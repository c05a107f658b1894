// An operator's commands on a cluster member, with a real etcd and a real Redis.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { centralServers, endRecovery } from "#test/kit/central-server.ts";
import { client } from "#test/kit/client-packet.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { openPods } from "#test/operate/staged-node.ts";
import { oneOf } from "#test/kit/sweep.ts";

test.each(oneOf(Object.entries(centralServers)))(
  "%s: an interrupted pool add resumes with its block, and the cluster finds a pod by name",
  async (_, open) => {
    await using node = await startNode({
      adopt: ["--pool-size", "1"],
      async prepare(idle, undo) {
        const store = undo.use(await open({ namespace: idle.namespace, ip: "127.0.0.1" }));
        idle.env["COCOON_NET_STORE"] = store.url;
        await idle.cocoonNet("cluster", "init", "--parent", "10.94.0.0/16");
        await endRecovery(idle.namespace, store);
      },
    });
    async function add() {
      await expect.poll(async () => (await node.status()).cluster?.member).toBe(true);
      return JSON.parse(await node.cocoonNet("pool", "add", "-o", "json"));
    }
    await node.vms.boot(client(1));
    const path = join(node.paths.state, "pool.json");
    const before = await readFile(path);
    const { subnet } = await add();
    // As after a crash between the claim in the store and the write of pool.json.
    await node.broker.kill();
    await writeFile(path, before);
    await node.broker.start();
    expect(await add()).toMatchObject({ subnet, size: 254 });

    await using pods = await openPods(node);
    const ip = await pods.add("db-0");
    expect(ip.replace(/\d+$/, "0/24")).toBe(subnet);
    await expect.poll(async () => (await node.status()).problems).toEqual([]);
    await expect
      .poll(() => node.tryCocoonNet("leases", "--cluster", "DB-"))
      .toMatchObject({
        stdout: expect.stringMatching(`^IP .* UNTIL +NAME\n${ip} +node .* shop/db-0\n$`),
        stderr: "",
      });
    expect(await node.cocoonNet("why", "--cluster", ip)).toMatch(/^name +shop\/db-0$/m);
  },
);
