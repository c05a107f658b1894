// Two nodes that grow and shrink at once, die anywhere, and lose what the store knew: no address is ever given by both, and none is lost.

import { fc } from "#test/kit/property.ts";
import { expect, test } from "vitest";
import { formatPrefix } from "#core/address/prefix.ts";
import { furtherPrefixes, isInService } from "#core/holdings/holdings.ts";
import { reserveBlocks } from "#cluster/growth/further-blocks.ts";
import { attach, detach, resume } from "#broker/addresses/attach.ts";
import type { Entry } from "#cluster/store.ts";
import { cleanAudit } from "#test/provision/gke/node.ts";
import { type GrowingNode, type GrowingNodes, growingNodes } from "#test/kit/growing-node.ts";
import type { CallDeath } from "#test/kit/mortal-calls.ts";
import { holdingsOf } from "#state/pool-holdings.ts";

/** Eight blocks: two are the nodes' subnets. */
const FEW = ["172.20.100.0/26", "172.20.101.0/26"];

/** What one process of a node's broker does until it dies. */
interface Life {
  readonly grow: number;
  readonly shrink: number;
  /** Somebody gets an address of an open block, or the last one goes, while all this is done. */
  readonly pods: "come" | "go" | "stay";
  readonly death: CallDeath | undefined;
}

const lives: fc.Arbitrary<Life> = fc.record({
  grow: fc.nat(2),
  shrink: fc.nat(3),
  pods: fc.constantFrom("come", "go", "stay"),
  death: fc.option(
    fc.record({
      call: fc.integer({ min: 1, max: 20 }),
      when: fc.constantFrom("before", "after", "during"),
    }),
    { nil: undefined },
  ),
});
const rounds = fc.array(
  fc.record({
    one: lives,
    other: lives,
    store: fc.constantFrom("stays", "is copied", "is put back"),
  }),
  { minLength: 2, maxLength: 8 },
);

async function live(node: GrowingNode, { grow, shrink, pods, death }: Life): Promise<void> {
  const growing = await node.start(death);
  await resume(growing, new Set());
  if (grow > 0) await attach(growing, await reserveBlocks(growing.central, growing.member, grow));
  const open = furtherPrefixes(holdingsOf(node.cloud.pool!), isInService);
  const leaving = detach(growing, open.slice(0, shrink));
  const [one] = furtherPrefixes(holdingsOf(node.cloud.pool!), isInService);
  if (pods === "come" && one !== undefined) node.used.add(formatPrefix(one));
  if (pods === "go") node.used.clear();
  await leaving;
}

async function entriesOf({ cluster: { store, keys } }: GrowingNodes): Promise<readonly Entry[]> {
  const { entries } = await store.range(keys.root, { limit: 1_000 });
  return entries.filter(({ key }) => !key.startsWith(keys.sessions()));
}

/** As it was then; sessions have ended. */
async function putBack(world: GrowingNodes, copy: readonly Entry[]): Promise<void> {
  const { store, keys } = world.cluster;
  const { entries } = await store.range(keys.root, { limit: 1_000 });
  const kept = new Set(copy.map(({ key }) => key));
  const gone = entries.filter(({ key }) => !kept.has(key)).map(({ key }) => ({ key }));
  const changes = [...gone, ...copy.map(({ key, value }) => ({ key, value }))];
  await store.transaction({ id: crypto.randomUUID(), conditions: [], changes });
}

async function check({ nodes }: GrowingNodes): Promise<void> {
  const given: string[] = [];
  for (const node of nodes) {
    const { open, aliased } = await node.blocks();
    expect(aliased, "what is given away is routed").toEqual(expect.arrayContaining([...open]));
    expect(aliased, "what somebody has is routed").toEqual(expect.arrayContaining([...node.used]));
    given.push(...open);
  }
  expect(new Set(given).size, "no address is given by both").toBe(given.length);
}

test("whatever happens to two nodes, no address is given by both, and in the end all agree", async () => {
  await fc.assert(
    fc.asyncProperty(rounds, async (all) => {
      await using world = await growingNodes(FEW);
      const { nodes } = world;
      for (const node of nodes) await node.start();
      let copy = await entriesOf(world);
      for (const { one, other, store } of all) {
        await Promise.allSettled([live(nodes[0], one), live(nodes[1], other)]);
        await check(world);
        if (store === "is copied") copy = await entriesOf(world);
        if (store === "is put back") await putBack(world, copy);
      }
      for (let tries = 0; tries < 4; tries++)
        for (const node of nodes)
          await resume(await node.start(), new Set()).catch(() => undefined);
      await check(world);
      for (const node of nodes) {
        const { stored, ...others } = await node.blocks();
        expect(others).toEqual({ open: stored, recorded: stored, aliased: stored });
        await node.cloud.teardown();
      }
      expect(nodes[0].cloud.fake.audit()).toMatchObject(cleanAudit);
    }),
    { numRuns: 4, endOnFailure: true },
  );
});
