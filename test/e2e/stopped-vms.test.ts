// A stopped VM has a reservation and no lease. The cluster's commands find it by its name and by its MAC.

import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { oneOf } from "#test/kit/sweep.ts";

const run = async (node: LocalNode, line: string) =>
  (await node.cocoonNet(...line.split(" "))).trim();

test.each(oneOf(Object.keys(centralServers)))("%s: why and move find it", async (kind) => {
  await using cluster = await localCluster(kind, [[], []]);
  const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
  const why = async (word: string) => (await two.tryCocoonNet("why", "--cluster", word)).stdout;
  await run(one, `vm set db --mac ${mac(1)},${mac(2)}`);
  await run(one, `vm set web --mac ${mac(3)}`);
  await run(one, `vm set late --mac ${mac(5)}`);
  const db = [await run(one, "reserve --vm db"), await run(one, `reserve --mac ${mac(2)}`)];
  const web = await run(one, "reserve --vm web --cluster");
  const late = await run(one, "reserve --vm late");
  const unnamed = await run(one, `reserve --mac ${mac(4)}`);

  await expect.poll(() => why(unnamed), { timeout: 30_000 }).toMatch(/state +reserved\n/);
  expect(await why(mac(4))).toContain(`for MAC ${mac(4)}`);
  expect((await why("db")).match(/(?<=^address +)\S+/gm)).toEqual(db);
  expect((await why(mac(1))).match(/(?<=^address +)\S+/gm)).toEqual([db[0]]);
  expect((await two.tryCocoonNet("move", mac(9), "--to", "node-2")).code).toBe(4);

  for (const word of ["db", mac(3), mac(4)]) await run(two, `move ${word} --to node-2`);
  await one.broker.stop();
  await one.plug("down");
  await run(two, "node forget node-1 --confirm-powered-off");
  expect(await why(mac(5))).toMatch(/state +reserved\nreserved +for VM late/);
  await run(two, `move ${mac(5)} --to node-2`);

  await using vms = openVms(two);
  for (const [index, ip] of [...db, web, unnamed, late].entries())
    expect(await vms.boot(mac(index + 1))).toBe(ip);
});
