// Further blocks of a node: store, pool.json and cloud agree whoever is killed when, and whatever the cloud refuses.

import { expect, test as plain } from "vitest";
import { formatPrefix } from "#core/address/prefix.ts";
import { reserveBlocks, restoreBlocks } from "#cluster/growth/further-blocks.ts";
import { attach, detach, resume } from "#broker/addresses/attach.ts";
import { NODE, cleanAudit } from "#test/provision/gke/node.ts";
import { type Growing, type GrowingNode, OTHER, growingNodes } from "#test/kit/growing-node.ts";

const test = plain.concurrent;

async function grow(growing: Growing, count = 1): Promise<readonly string[]> {
  const blocks = await reserveBlocks(growing.central, growing.member, count);
  await attach(growing, blocks);
  return blocks.map(formatPrefix).toSorted();
}

/** Grows by two blocks at once, and gives the first of them back. */
async function growAndShrink(growing: Growing): Promise<void> {
  const blocks = await reserveBlocks(growing.central, growing.member, 2);
  await attach(growing, blocks);
  expect(await detach(growing, blocks.slice(0, 1))).toHaveLength(1);
}

/** Store, pool.json and cloud have the same further blocks; answers which. */
async function agreed(node: GrowingNode): Promise<readonly string[]> {
  const { stored, ...others } = await node.blocks();
  expect(others).toEqual({ open: stored, recorded: stored, aliased: stored });
  return stored;
}

test("a block is taken in the store, the cloud and pool.json, and goes from all three", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  await growAndShrink(await node.start());
  expect(await agreed(node)).toHaveLength(1);
  expect(await node.cloud.differences()).toEqual([]);
  for (const { cloud } of world.nodes) await cloud.teardown();
  expect(node.cloud.fake.audit()).toMatchObject(cleanAudit);
});

test.each(["before", "after", "during"] as const)(
  "killed %s any call, the next start brings every block to where it was going",
  async (when) => {
    await using world = await growingNodes();
    const [node] = world.nodes;
    for (let call = 1, isOver = false; !isOver; call++) {
      isOver = await growAndShrink(await node.start({ call, when })).then(
        () => true,
        (thrown: Error) => {
          expect(thrown.message).toBe("killed");
          return false;
        },
      );
      const { stored, recorded, open, aliased } = await node.blocks();
      expect(stored, "what the cloud has is nobody else's").toEqual(
        expect.arrayContaining([...aliased]),
      );
      expect(recorded, "teardown knows of it").toEqual(expect.arrayContaining([...aliased]));
      expect(aliased, "what is given away is routed").toEqual(expect.arrayContaining([...open]));
      await resume(await node.start(), new Set());
      await agreed(node);
    }
    for (const { cloud } of world.nodes) await cloud.teardown();
    expect(node.cloud.fake.audit()).toMatchObject(cleanAudit);
  },
);

test("a block stays, and gives addresses again, where somebody has just got one of it; others go", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  const growing = await node.start();
  const blocks = await reserveBlocks(growing.central, growing.member, 2);
  await attach(growing, blocks);
  const [gone, kept] = blocks.map(formatPrefix);
  node.used.add(kept ?? "");
  expect((await detach(growing, blocks)).map(formatPrefix)).toEqual([gone]);
  expect(await agreed(node)).toEqual([kept]);
});

test("nobody gets an address of a block that went to another machine by hand, until it is back", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  const [taken = "", kept] = await grow(await node.start(), 2);
  const alias = { ipCidrRange: taken, subnetworkRangeName: "cocoon-pods" };
  node.cloud.fake.change({ kind: "remove-foreign-alias", instance: NODE, alias });
  node.cloud.fake.change({ kind: "add-foreign-alias", instance: OTHER, alias });
  node.used.add(taken);
  await expect(resume(await node.start(), new Set())).rejects.toMatchObject({
    code: "cloud-conflict",
  });
  expect(await node.blocks()).toMatchObject({ open: [kept], stored: [taken, kept] });
  node.cloud.fake.change({ kind: "remove-foreign-alias", instance: OTHER, alias });
  await resume(await node.start(), new Set());
  expect(await agreed(node)).toHaveLength(2);
});

test("a block that another machine has in the cloud is named, given up, and another is had instead", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  const growing = await node.start();
  const blocks = await reserveBlocks(growing.central, growing.member, 1);
  const [ipCidrRange] = blocks.map(formatPrefix);
  const alias = { ipCidrRange, subnetworkRangeName: "cocoon-pods" };
  node.cloud.fake.change({ kind: "add-foreign-alias", instance: OTHER, alias });
  await expect(attach(growing, blocks)).rejects.toMatchObject({
    code: "cloud-conflict",
    message: expect.stringContaining(OTHER),
  });
  expect(await agreed(node)).toEqual([]);
  const others = await grow(growing);
  expect(await agreed(node)).toEqual(others);
});

test("an interface that takes no more alias ranges leaves the node as it was", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  const growing = await node.start();
  const first = await grow(growing);
  const options = { aliasesPerInterface: node.cloud.aliases().length };
  node.cloud.fake.change({ kind: "set-options", options });
  await expect(grow(growing, 2)).rejects.toMatchObject({ code: "cloud-limit" });
  expect(await agreed(node)).toEqual(first);
});

test("what somebody took away by hand, in the cloud or in the store, is there again after a start", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  const growing = await node.start();
  const { central, member } = growing;
  const blocks = await reserveBlocks(central, member, 2);
  await attach(growing, blocks);
  const [ipCidrRange, forgotten] = [blocks.map(formatPrefix)[0], blocks[1] ?? expect.unreachable()];
  const alias = { ipCidrRange, subnetworkRangeName: "cocoon-pods" };
  node.cloud.fake.change({ kind: "remove-foreign-alias", instance: NODE, alias });
  expect(await node.cloud.differences()).toMatchObject([{ recorded: ipCidrRange }]);
  const changes = [{ key: central.keys.block(forgotten) }];
  await central.store.transaction({ id: "by hand", conditions: [], changes });
  await resume(await node.start(), new Set());
  expect(await agreed(node)).toHaveLength(2);
});

test("a block that was leaving when the store forgot it, and is another node's by now, keeps no other back", async () => {
  await using world = await growingNodes();
  const [one, two] = world.nodes;
  const growing = await one.start();
  const blocks = await reserveBlocks(growing.central, growing.member, 2);
  const [leaving, staying] = blocks;
  if (leaving === undefined || staying === undefined) return expect.unreachable("two blocks");
  await attach(growing, blocks);
  // The cloud has taken it away, and pool.json has it still.
  const dying = await one.start({ call: 5, when: "before" });
  await expect(detach(dying, [leaving])).rejects.toThrow("killed");
  const changes = blocks.map((prefix) => ({ key: world.cluster.keys.block(prefix) }));
  await world.cluster.store.transaction({ id: "put back", conditions: [], changes });
  const other = await two.start();
  await restoreBlocks(other.central, other.member, [leaving]);
  await attach(other, [leaving]);
  await resume(await one.start(), new Set());
  expect(await agreed(one)).toEqual([formatPrefix(staying)]);
  expect(await agreed(two)).toEqual([formatPrefix(leaving)]);
});

test("a block that the secondary range does not cover is given up, with the reason", async () => {
  await using world = await growingNodes();
  const [node] = world.nodes;
  const growing = await node.start();
  const { keys, store } = growing.central;
  const [config] = await store.get([keys.config]);
  const value = (config?.value ?? "").replaceAll("172.20.", "172.21.");
  await store.transaction({ id: "edit", conditions: [], changes: [{ key: keys.config, value }] });
  await expect(grow(growing)).rejects.toMatchObject({ code: "cloud-conflict" });
  expect(await agreed(node)).toEqual([]);
});
