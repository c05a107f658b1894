// A machine that comes back after the cluster gave its subnet away: one problem, and a remedy that spares its replacement.

import { cp } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { type SiteNode, joinSite } from "#test/demo/site.ts";
import { COCOON_NET, startBroker } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { scenarios } from "./stage.ts";

const jsonOf = async (node: SiteNode, line: string) =>
  JSON.parse((await node.tryCocoonNet(...line.split(" "), "-o", "json")).stdout);

async function comeBackAndTearDown(node: LocalNode) {
  await node.broker.start();
  await expect.poll(() => node.broker.logs()).toContain("lost its subnet");
  const from = async () =>
    node.broker.ended() === undefined ? (await jsonOf(node, "status")).problems : [];
  expect(await from()).toMatchObject([{ code: "node-closed", severity: "problem" }]);
  const doctor = await node.tryCocoonNet("doctor", "--no-cloud");
  expect(doctor.code).toBe(7);
  expect(doctor.stdout).not.toMatch(/overlap|store check|registers by itself/);
  const plan = await node.cocoonNet("teardown", "--dry-run");
  expect(plan).toContain("--node-name");
  expect(plan).not.toContain("node forget");
  await followRemedy(node, "node-closed/replaced", { from });
}

/** node-2 has two blocks and is off. A third machine with this name has no pool yet. */
async function withSpare(name: string, undo: AsyncDisposableStack) {
  const { site, store, nodes, folder } = undo.use(await localCluster("etcd", [[], []]));
  const [one, old] = [nodes[0]!, nodes[1]!];
  await old.cocoonNet("pool", "add");
  await old.broker.stop();
  const { spare: namespace } = undo.use(await namespaces("spare"));
  const place = { folder: join(folder, "spare"), index: 3 };
  const spare = await joinSite({ site, namespace, ...place, store: store.url });
  Object.assign(spare.env, { COCOON_NET_NODE_NAME: name });
  return { one, old, spare };
}

async function takenOver(name: string, undo: AsyncDisposableStack) {
  const { one, old, spare } = await withSpare(name, undo);
  const taken = await spare.tryCocoonNet("takeover", "node-2", "--confirm-powered-off", "--yes");
  expect(taken).toMatchObject({ code: 0, stderr: expect.not.stringContaining("the cloud") });
  undo.use(await startBroker(spare));
  const replacement = async () =>
    (await jsonOf(one, "nodes")).find(({ node }: { node: string }) => node === name);
  await expect.poll(replacement).toMatchObject({ status: "Ready" });
  return { old, replacement };
}

const ADOPT = ["adopt", "--platform", "local", "--manage-iptables"];

scenarios({
  async "a machine with a member's name allocates nothing from a block that the cluster may assign"() {
    await using undo = new AsyncDisposableStack();
    const { one, spare } = await withSpare("node-1", undo);
    const { pool } = await jsonOf(spare, "adopt --platform local --node-name node-3 --dry-run");
    const alone = { env: { ...spare.env, COCOON_NET_STORE: "" } };
    await spare.namespace.exec([COCOON_NET, ...ADOPT, "--subnet", pool.subnet], alone);
    const broker = undo.use(await startBroker(spare));
    await expect.poll(() => broker.logs()).toContain("not a member");
    const closed = async () => (await jsonOf(spare, "status")).cluster.closed;
    await expect.poll(closed, { timeout: 30_000 }).toContain(`may assign ${pool.subnet}`);
    expect((await spare.tryCocoonNet("doctor", "--no-cloud")).code).toBe(7);
    expect(await spare.cocoonNet("teardown", "--dry-run")).not.toContain("node forget");

    await broker.stop();
    Object.assign(spare.env, { COCOON_NET_NODE_NAME: "node-3" });
    await spare.cocoonNet("adopt", "--platform", "local", "--yes");
    await broker.start();
    await expect.poll(async () => (await jsonOf(spare, "status")).problems).toEqual([]);
    await using vms = openVms(spare);
    const ip = await vms.boot(client(1));
    expect((await jsonOf(one, `why --cluster ${ip}`)).blocks).toMatchObject([{ node: "node-3" }]);
  },

  async "no new node gets the subnet of a running machine that has a member's name"() {
    await using undo = new AsyncDisposableStack();
    const { one, spare } = await withSpare("node-1", undo);
    const fresh = { ...spare.env, COCOON_NET_STATE_DIR: join(spare.folder, "fresh") };
    const adopt = async (...words: string[]) =>
      spare.namespace.attempt([COCOON_NET, ...ADOPT, "--node-name", "node-3", ...words], {
        env: fresh,
      });
    const chosen = async () =>
      JSON.parse((await adopt("--dry-run", "-o", "json")).stdout).pool.subnet;
    const subnet = await chosen();
    const alone = { env: { ...spare.env, COCOON_NET_STORE: "" } };
    await spare.namespace.exec([COCOON_NET, ...ADOPT, "--subnet", subnet], alone);
    const broker = undo.use(await startBroker(spare));

    await expect.poll(chosen, { timeout: 30_000 }).not.toBe(subnet);
    const refusal = (await adopt("--subnet", subnet)).stderr;
    expect(refusal).toContain("of node node-1 (unregistered)");
    expect(refusal).not.toContain("node forget");
    expect((await one.tryCocoonNet("pool", "add", subnet)).stderr).toContain("overlaps");
    expect((await jsonOf(one, "status")).problems).toEqual([]);

    // The claim of a killed broker lasts until its session expires, and must not stop the rename.
    await broker.kill();
    Object.assign(spare.env, { COCOON_NET_NODE_NAME: "node-4" });
    await spare.cocoonNet("adopt", "--platform", "local", "--yes");
    await broker.start();
    await expect
      .poll(() => jsonOf(one, "nodes"))
      .toContainEqual(
        expect.objectContaining({ node: "node-4", subnets: [subnet], status: "Ready" }),
      );
    await expect
      .poll(async () => (await jsonOf(spare, "status")).problems, { timeout: 10_000 })
      .toEqual([]);
    expect((await jsonOf(one, "status")).problems).toEqual([]);
  },

  async "teardown on a clone frees no block of its stopped original"() {
    await using undo = new AsyncDisposableStack();
    const { one, old, spare } = await withSpare("node-2", undo);
    const blocks = async () => (await jsonOf(one, "nodes"))[1].subnets;
    await cp(old.paths.state, spare.paths.state, { recursive: true });
    await using broker = spare.startCocoonNet("daemon");
    await expect.poll(() => broker.stdout() + broker.stderr()).toContain("is a clone");
    await broker.stop();
    const plan = await spare.cocoonNet("teardown");
    expect(await blocks()).toHaveLength(2);
    expect(plan).not.toContain("node forget");
  },

  async "the replacement has the node's name"() {
    await using undo = new AsyncDisposableStack();
    const { old, replacement } = await takenOver("node-2", undo);
    const { epoch, subnets } = await replacement();
    await comeBackAndTearDown(old);
    expect((await old.tryCocoonNet(...ADOPT)).stderr).toContain("--node-name");
    await old.cocoonNet(...ADOPT, "--node-name", "node-9");
    expect(await replacement()).toMatchObject({ epoch, subnets, status: "Ready" });
  },

  async "the replacement has another name, and the old machine joins again"() {
    await using undo = new AsyncDisposableStack();
    const { old } = await takenOver("node-3", undo);
    await comeBackAndTearDown(old);
    await old.cocoonNet(...ADOPT);
    await old.broker.start();
    await using vms = openVms(old);
    expect(await old.leaseOf(await vms.boot(client(1)))).toMatchObject({ mac: client(1) });
    await expect.poll(async () => (await jsonOf(old, "status")).problems).toEqual([]);
  },

  async "a new machine took only the name, and teardown names the old epoch"() {
    await using undo = new AsyncDisposableStack();
    const { one, old, spare } = await withSpare("node-2", undo);
    await one.cocoonNet("cluster", "edit", "--threshold", "session=2,alert=2,giveUp=2");
    await expect.poll(async () => (await spare.tryCocoonNet(...ADOPT)).code).toBe(0);
    await old.broker.start();
    await expect.poll(() => old.broker.logs()).toContain("forgotten or replaced");
    const { problems } = await jsonOf(old, "status");
    expect(problems).toMatchObject([
      { code: "cluster", next: expect.stringContaining("teardown") },
    ]);
    const doctor = await old.tryCocoonNet("doctor", "--no-cloud");
    expect(doctor.stdout).toContain("cocoon-net teardown");
    expect(doctor.stdout).not.toMatch(/store check|registers by itself/);
    await old.broker.stop();
    await old.plug("down");
    const removed = await old.tryCocoonNet("teardown");
    expect(removed).toMatchObject({ code: 0, stderr: expect.not.stringContaining("node forget") });
    const [, name = ""] = /node forget (\S+)/.exec(removed.stdout) ?? [];
    await one.cocoonNet("node", "forget", name, "--confirm-powered-off");
    expect(await jsonOf(one, "nodes")).toMatchObject([
      { node: "node-1" },
      { node: "node-2", epoch: 2 },
    ]);
  },
});
