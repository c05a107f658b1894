// A restored store offers a dead node's address again, although its VM already runs on another node.

import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { ROUTER } from "#test/demo/site.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { runVm } from "#test/kit/running-vm.ts";
import { oneOf } from "#test/kit/sweep.ts";

const run = async (node: LocalNode, line: string) =>
  (await node.cocoonNet(...line.split(" "))).trim();

test.each(oneOf(Object.keys(centralServers)))("%s: the first claimant keeps it", async (kind) => {
  await using undo = new AsyncDisposableStack();
  const { nodes, store, folder } = undo.use(await localCluster(kind, [[], [], []]));
  const [dead, two, three] = [nodes[0]!, nodes[1]!, nodes[2]!];
  const web = await run(dead, "reserve --vm web --cluster");
  const db = await run(dead, "reserve --vm db --cluster");
  await dead.broker.stop();
  await dead.plug("down");
  await run(two, "node forget node-1 --confirm-powered-off");
  const backup = join(folder, "backup");
  await store.kill();
  await cp(store.folder, backup, { recursive: true });
  await store.start();

  const move = (ip: string, to: LocalNode) => to.tryCocoonNet("move", ip, "--to", to.name);
  for (const ip of [web, db]) await expect.poll(() => move(ip, two)).toMatchObject({ code: 0 });
  await run(two, `vm set web --mac ${mac(1)}`);
  using first = await runVm(two, mac(1));
  await run(two, `vm set db --mac ${mac(3)}`);
  using other = await runVm(two, mac(3));
  expect([first.ip, other.ip]).toEqual([web, db]);
  const answered = () => two.namespace.exec(["ip", "neighbour", "show", "proxy"]);
  for (const ip of [web, db]) await expect.poll(answered).toContain(`${ip} `);

  // node-2 cannot repair the store while its broker is down.
  for (const node of [two, three]) await node.broker.stop();
  await store.kill();
  await rm(store.folder, { recursive: true });
  await cp(backup, store.folder, { recursive: true });
  await store.start();
  await three.broker.start();
  await expect.poll(() => run(three, "reserve --list")).toMatch(/VM web.* elsewhere/);
  await run(three, `vm set web --mac ${mac(2)}`);
  expect(await undo.use(openVms(three)).boot(mac(2))).not.toBe(web);
  expect((await move(db, three)).stderr).toContain("another node on the link still serves it");

  await two.broker.start();
  await expect.poll(() => three.via(web)).toBe("192.0.2.12");
  await expect.poll(() => three.via(db)).toBe("192.0.2.12");
  expect(await three.leaseOf(web)).toBeUndefined();
  expect(await first.reaches(ROUTER)).toBe(true);
});
