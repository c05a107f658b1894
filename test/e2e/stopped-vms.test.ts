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

test("move takes all of a VM's addresses, and refuses a name that two nodes have", async () => {
  await using cluster = await localCluster("etcd", [[], [], []]);
  const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
  await using old = openVms(one);
  await using next = openVms(two);
  await run(one, `vm set db --mac ${mac(1)},${mac(2)}`);
  await run(one, `vm set web --mac ${mac(3)},${mac(4)}`);
  await run(one, `vm set twin --mac ${mac(5)}`);
  const ips = [
    await old.boot(mac(1)),
    await run(one, `reserve --mac ${mac(2)}`),
    await run(one, "reserve --vm web --cluster"),
    await run(one, `reserve --mac ${mac(4)}`),
  ];
  old.unplug(mac(1));
  const twins = [await old.boot(mac(5)), await run(two, `reserve --vm twin --mac ${mac(6)}`)];
  const addresses = async () =>
    (await run(two, "why --cluster twin")).match(/(?<=^address +)\S+/gm);
  await expect.poll(addresses, { timeout: 30_000 }).toEqual(twins);
  expect(await run(two, `why --cluster ${twins[1]}`)).toContain(`VM twin, MAC ${mac(6)}`);
  for (const to of ["node-2", "node-3"])
    expect((await two.tryCocoonNet("move", "twin", "--to", to)).stderr).toContain("several nodes");

  for (const name of ["db", "web"]) await run(two, `move ${name} --to node-2`);
  for (const [index, ip] of ips.entries()) expect(await next.boot(mac(index + 1))).toBe(ip);
});

test("move refuses a VM with a static host, and leaves its other address too", async () => {
  await using cluster = await localCluster("etcd", [[], []]);
  const one = cluster.nodes[0]!;
  await run(one, "adopt --platform local --pool-size 10 --yes");
  const size = async () => JSON.parse(await run(one, "status -o json")).pools[0].size;
  await expect.poll(size).toBe(10);
  await run(one, `vm set db --mac ${mac(1)},${mac(2)}`);
  const inPool = await run(one, "reserve --vm db");
  const outside = await run(one, `reserve ${inPool.replace(/\d+$/, "200")} --mac ${mac(2)}`);
  await expect.poll(() => run(one, "why --cluster db"), { timeout: 30_000 }).toContain(outside);

  for (const word of ["db", mac(2)])
    expect(await one.tryCocoonNet("move", word, "--to", "node-2")).toMatchObject({
      code: 5,
      stderr: expect.stringContaining(`node-1 keeps ${outside}`),
    });
  await run(one, "move db --to node-1");
  await using vms = openVms(one);
  expect([await vms.boot(mac(1)), await vms.boot(mac(2))]).toEqual([inPool, outside]);
  await run(one, "move db --to node-1");
  expect(await one.leaseOf(outside)).toMatchObject({ mac: mac(2), pool: "static" });
  expect(await size()).toBe(10);
});
