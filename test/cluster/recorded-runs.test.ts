// A node grows and shrinks, meets its clone, and overlaps another node. Its files, transactions and refusals are recorded.

import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { parsePrefix } from "#core/address/prefix.ts";
import { reserveNamed } from "#cluster/growth/further-blocks.ts";
import { attach, detach } from "#broker/addresses/attach.ts";
import { growingNodes } from "#test/kit/growing-node.ts";
import { recordText } from "#test/kit/record.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { memberSite } from "#test/stores/member-site.ts";

test("growth goes as recorded", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  const growing = await node.start();
  const { store } = growing.central;
  const [files, transactions, cloud]: [unknown[], unknown[], unknown[]] = [[], [], []];
  const transaction = store.transaction.bind(store);
  const note = () => files.push(node.cloud.pool?.blocks);
  store.transaction = (asked) => {
    transactions.push([asked.conditions.map(({ key }) => key), asked.changes]);
    return transaction(asked);
  };
  for (const call of ["give", "look", "take"] as const) {
    const plain = growing.hands[call].bind(growing.hands);
    Object.assign(growing.hands, {
      [call](...[machine, signal]: Parameters<typeof growing.hands.look>) {
        cloud.push([call, machine.blocks, node.cloud.pool?.blocks]);
        return plain(machine, signal);
      },
    });
  }
  const block = parsePrefix("172.20.7.0/28")!;
  await attach(growing, await reserveNamed(growing.central, growing.member, block));
  note();
  await detach(growing, [block]);
  note();
  await expect(recordText({ "pool.json": files, transactions, cloud })).toMatchFileSnapshot(
    "recorded-growth.txt",
  );
});

test("a clone and an overlap go as recorded", async () => {
  await using cluster = await smallCluster();
  await using site = await memberSite(cluster.address);
  const [BLOCK, FURTHER] = ["10.1.7.0/24", "10.1.9.0/24"];
  const sections: Record<string, unknown[]> = {};
  async function note(disk: string, node: Awaited<ReturnType<typeof site.start>>) {
    const file = () => readFile(site.fileOf(disk), "utf8");
    await expect.poll(file).toContain("conflict");
    sections[disk] = [JSON.parse(await file()), [node.closed(), node.withheld()]];
  }
  const before = await site.start("one", BLOCK, { further: [FURTHER], uuid: "a" });
  await before.member(1);
  await site.copyDisk("one", "clone");
  const clone = await site.start("one", BLOCK, { disk: "clone", bootId: "other", uuid: "b" });
  await expect.poll(() => clone.closed()).toContain("is a clone");
  await expect.poll(() => readFile(site.fileOf("clone"), "utf8")).toContain("is a clone");
  await note("clone", clone);
  await clone.stop();
  await before.stop();
  await site.remove("cidrs");
  const two = await site.start("two", BLOCK);
  await two.member(1);
  await note("one", await site.start("one", BLOCK, { further: [FURTHER], uuid: "a" }));
  await note("two", two);
  await expect(recordText(sections)).toMatchFileSnapshot("recorded-conflicts.txt");
});
