// The membership control loop on etcd and Redis: deleted keys, and the overlaps that follow.

import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { afterAll, describe, test } from "vitest";
import { FORGOTTEN, readNodes } from "#cluster/read-nodes.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { startMember } from "#test/kit/cluster-member.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { startRedis } from "#test/kit/redis-server.ts";
import { poolFile } from "#test/kit/serving-node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { memberSite, prefix } from "./member-site.ts";

const [BLOCK, FURTHER] = ["10.1.7.0/24", "10.1.9.0/24"];
const [etcd, redis] = await Promise.all([startEtcd(), startRedis()]);
afterAll(() => Promise.all([etcd[Symbol.asyncDispose](), redis[Symbol.asyncDispose]()]));

describe.concurrent.each([
  ["etcd", `etcd://${etcd.members[0].address}/`],
  ["Redis", `redis://127.0.0.1:${redis.port}?prefix=`],
])("%s", (_, server) => {
  const begin = (config?: object) => memberSite(server + randomUUID(), config);

  // Alone, because the node has five seconds and shares this process.
  test(
    "in a cluster that is created again, a running node restores its blocks before a new node gets one",
    { concurrent: false },
    async ({ expect }) => {
      await using site = await begin();
      const node = await site.start("one", BLOCK, { further: [FURTHER] });
      await expect.poll(() => site.names("cidrs")).toHaveLength(2);
      await site.remove("");
      await expect.poll(() => node.troubles.at(-1)).toContain("no cluster");
      expect(await site.run(`cluster init --parent ${BLOCK},${FURTHER}`)).toMatchObject({
        code: 0,
      });
      await expect(site.join("new")).rejects.toMatchObject({ code: "pool-exhausted" });
      expect(node.closed()).toBeUndefined();
    },
  );

  test("a node reconnects once to an emptied store, before the cluster is created again", async ({
    expect,
  }) => {
    await using site = await begin();
    await using folder = await temporaryFolder();
    let connections = 0;
    await using node = startMember(`${folder.path}/member.json`, () => {
      connections++;
      return site.open();
    });
    await node.member(1);
    await site.remove("");
    await expect.poll(() => connections).toBe(2);
    await site.put(site.keys.config, CONFIG);
    await node.member(2);
    expect(connections).toBe(2);
  });

  test("each deleted key is restored, in the same epoch", async ({ expect }) => {
    await using site = await begin();
    await site.put(site.keys.nodes("one"), { instance: "", epoch: 2, status: FORGOTTEN });
    const node = await site.start("one", BLOCK, { further: [FURTHER] });
    node.lease("10.1.7.5");
    await expect.poll(() => site.names()).toHaveLength(7);
    const all = await site.names();
    for (const name of all.filter((one) => one !== "config")) {
      await site.remove(name);
      await expect.poll(() => site.names()).toEqual(all);
    }
    await site.remove("config", "nodes");
    await site.put(site.keys.config, { ...CONFIG, id: "again" });
    await expect
      .poll(async () => (await readNodes(site.central)).nodes)
      .toMatchObject([{ epoch: 3, status: "Ready" }]);
  });

  test("a stopped node keeps its subnet when the block's key is deleted", async ({ expect }) => {
    await using site = await begin({ ...CONFIG, parentCIDRs: [BLOCK] });
    await (await site.join("off")).session.close();
    await site.remove("cidrs");
    await expect(site.join("new")).rejects.toMatchObject({ code: "pool-exhausted" });
  });

  test.for([
    ["every key", [""], "again"],
    ["its keys", ["nodes", "subnets", "cidrs"], CONFIG.id],
    ["its blocks", ["subnets", "cidrs"], CONFIG.id],
  ] as const)(
    "after the loss of %s, cluster import keeps all blocks of a stopped node, which then joins in its epoch",
    async ([, lost, id], { expect }) => {
      const config = { ...CONFIG, parentCIDRs: [BLOCK, FURTHER] };
      await using site = await begin(config);
      await site.put(site.keys.nodes("one"), { instance: "", epoch: 2, status: FORGOTTEN });
      const before = await site.start("one", BLOCK, { further: [FURTHER] });
      await expect.poll(() => site.names("cidrs")).toHaveLength(2);
      await before.stop();
      await site.remove(...lost);
      await site.put(site.keys.config, { ...config, id });
      await site.put(site.keys.block(prefix("10.1.7.202/32")), { node: "two", epoch: 1 });
      const file = `${site.fileOf("one")}.pool`;
      const blocks = [{ subnet: FURTHER, gateway: "10.1.9.1" }];
      await writeFile(file, JSON.stringify({ ...poolFile(BLOCK), nodeName: "one", blocks }));
      expect(await site.run(`cluster import ${file}`)).toMatchObject({ code: 0 });
      await expect(site.join("new")).rejects.toMatchObject({ code: "pool-exhausted" });

      await site.start("one", BLOCK, { further: [FURTHER] });
      await expect
        .poll(async () =>
          (await readNodes(site.central)).nodes.filter(({ node }) => node === "one"),
        )
        .toMatchObject([{ epoch: 3, status: "Ready", blocks: [BLOCK, FURTHER].map(prefix) }]);
    },
  );

  test("a node that cannot register because of an overlap keeps its other blocks", async ({
    expect,
  }) => {
    await using site = await begin({ ...CONFIG, parentCIDRs: [BLOCK, FURTHER] });
    await site.join("two", BLOCK);
    await site.start("one", BLOCK, { further: [FURTHER] });
    await expect.poll(() => site.names("guards/disputes")).toHaveLength(1);
    await expect(site.join("new")).rejects.toMatchObject({ code: "pool-exhausted" });
  });

  test.for([
    ["its subnet", BLOCK, ["cidrs", "subnets", "nodes"], BLOCK],
    ["its subnet, with its record intact", BLOCK, ["cidrs"], BLOCK],
    ["a part of a further block", "10.1.9.0/25", ["cidrs"], FURTHER],
  ] as const)(
    "when another node got %s, both stop allocating from that block until one leaves",
    async ([, taken, lost, disputed], { expect }) => {
      await using site = await begin();
      const before = await site.start("one", BLOCK, { further: [FURTHER] });
      await before.member(1);
      await before.stop();
      await site.remove(...lost);
      const two = await site.start("two", taken);
      await two.member(1);
      const one = await site.start("one", BLOCK, { further: [FURTHER] });
      await expect
        .poll(() => [one.alert(), two.alert()])
        .toEqual([
          expect.stringContaining("machine, two"),
          expect.stringContaining("machine, one"),
        ]);
      expect([one.closed(), one.withheld()]).toEqual([undefined, [disputed]]);
      expect(two.closed()).toContain("overlaps");

      await one.stop();
      await expect.poll(() => [two.closed(), two.alert()]).toEqual([undefined, undefined]);
      await two.stop();
      const again = await site.start("one", BLOCK, { further: [FURTHER] });
      await expect.poll(() => site.names("guards/disputes")).toHaveLength(1);
      expect(again.withheld()).toEqual([disputed]);
      await site.run("node forget two --confirm-powered-off");
      await expect.poll(() => [again.closed(), again.withheld()]).toEqual([undefined, []]);
      await expect.poll(() => site.names("guards/disputes")).toEqual([]);
    },
  );
});
