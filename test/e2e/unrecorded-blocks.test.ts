// A restored store lacks the nodes that joined after its backup. Their machines may still serve.

import { cp, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { joinSite } from "#test/demo/site.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";

const ADOPT = ["adopt", "--platform", "local", "--manage-iptables", "-o", "json"];

/**
 * The range has two blocks. The store records node-1's, and has lost that of node-2, whose broker is stopped. Without
 * `isRemembered`, node-1's broker was down while node-2 joined.
 */
async function restoredCluster(kind: string, isRemembered = false) {
  await using undo = new AsyncDisposableStack();
  const { site, store, nodes, folder } = undo.use(
    await localCluster(kind, [[]], { parent: "10.94.0.0/23" }),
  );
  async function machine(index: number) {
    const { node: namespace } = undo.use(await namespaces("node"));
    return joinSite({
      site,
      namespace,
      folder: join(folder, `n${index}`),
      index,
      store: store.url,
    });
  }
  const [second, third] = [await machine(2), await machine(3)];
  const first = nodes[0]!;
  if (!isRemembered) await first.broker.stop();
  const backup = join(folder, "backup");
  await store.kill();
  await cp(store.folder, backup, { recursive: true });
  await store.start();

  const lost: string = JSON.parse(await second.cocoonNet(...ADOPT)).pool.subnet;
  const broker = undo.use(await startBroker(second));
  const memory = () => readFile(join(first.paths.state, "seen-moves.json"), "utf8");
  if (isRemembered) await expect.poll(memory).toContain(lost);
  await broker.stop();

  await store.kill();
  await rm(store.folder, { recursive: true });
  await cp(backup, store.folder, { recursive: true });
  await store.start();
  if (!isRemembered) await first.broker.start();
  const listed = async () =>
    JSON.parse(await first.cocoonNet("nodes", "-o", "json")).map(
      ({ node, status }: { node: string; status: string }) => `${node} ${status}`,
    );
  await expect.poll(listed).toEqual(["node-1 Ready"]);
  const cleanUp = undo.move();
  return {
    first,
    third,
    broker,
    lost,
    listed,
    [Symbol.asyncDispose]: () => cleanUp.disposeAsync(),
  };
}

test("a running node reports the lost block, which stays withheld until the operator excuses its node", async () => {
  await using cluster = await restoredCluster("redis", true);
  const { first, third, lost } = cluster;
  const notes = async () => (await first.tryCocoonNet("nodes")).stderr;
  await expect.poll(notes).toContain(`the restored store lacks ${lost} of node-2`);
  const named = [...ADOPT, "--subnet", lost];
  await expect(third.cocoonNet(...named)).rejects.toThrow("node-2 (missing since a restore)");
  await first.cocoonNet(.../cocoon-net (reclaim resume .*)/.exec(await notes())![1]!.split(" "));
  expect(JSON.parse(await third.cocoonNet(...named)).pool.subnet).toBe(lost);
});

test.each(["etcd", "redis"])(
  "on %s, a new node does not get a block that another machine on the link serves",
  async (kind) => {
    await using cluster = await restoredCluster(kind);
    const { first, third, broker, lost, listed } = cluster;
    await expect(third.cocoonNet(...ADOPT)).rejects.toThrow(`other machines serve ${lost}`);
    await expect.poll(listed).toEqual(["node-1 Ready"]);

    await first.cocoonNet("cluster", "edit", "--parent", "10.94.0.0/23,10.95.0.0/24");
    expect(JSON.parse(await third.cocoonNet(...ADOPT)).pool.subnet).toBe("10.95.0.0/24");
    await broker.start();
    await expect.poll(listed).toContain("node-2 Ready");
  },
);

test("pool add does not take such a block, unless the operator names it", async () => {
  await using cluster = await restoredCluster("etcd");
  const { first, lost } = cluster;
  const add = (...block: string[]) =>
    first.cocoonNet("pool", "add", ...block, "-o", "json").catch((error) => error.message);
  await expect.poll(() => add("--dry-run")).not.toContain("cannot change its blocks");
  expect.soft(await add("--dry-run")).toContain(`other machines serve ${lost}`);
  expect(await add()).toContain(`other machines serve ${lost}`);
  expect(JSON.parse(await add(lost)).subnet).toBe(lost);
});

test("adopt warns if it knows no link on which to ask", async () => {
  await using cluster = await restoredCluster("etcd");
  const { third, lost } = cluster;
  await third.namespace.exec(["ip", "route", "del", "default"]);
  const { stderr } = await third.tryCocoonNet(...ADOPT, "--dry-run");
  expect(stderr).toContain(`whether another machine serves ${lost}: the primary NIC is unknown`);
  await expect(third.cocoonNet(...ADOPT, "--primary-nic", "eth0")).rejects.toThrow(
    `other machines serve ${lost}`,
  );
});
