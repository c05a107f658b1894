// A restored store offers a dead node's address again, although its VM already runs on another node.

import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { ROUTER } from "#test/demo/site.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { nodeAddress, putBehindRouter, sh } from "#test/kit/routed-cluster.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { startVm } from "#test/traffic/across-nodes.ts";

const run = async (node: LocalNode, line: string) =>
  (await node.cocoonNet(...line.split(" "))).trim();

const cases = Object.keys(centralServers).flatMap((kind) =>
  ["one link", "a router"].map((network) => [kind, network] as const),
);

test.each(oneOf(cases))("%s, %s: the first claimant keeps it", async (kind, network) => {
  await using undo = new AsyncDisposableStack();
  const isRouted = network === "a router";
  const flags = isRouted ? ["--bgp"] : [];
  const { nodes, store, site, folder } = undo.use(await localCluster(kind, [flags, flags, flags]));
  for (const node of isRouted ? nodes : []) {
    await putBehindRouter(node);
    // ARP passes no router.
    await sh(site, `bridge link set dev port${node.index} isolated on`);
  }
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

  // node-3 does not see the first claims, so it cannot notice the restore.
  await three.broker.stop();
  const move = (ip: string, to: LocalNode) => to.tryCocoonNet("move", ip, "--to", to.name);
  for (const ip of [web, db]) await expect.poll(() => move(ip, two)).toMatchObject({ code: 0 });
  await run(two, `vm set web --mac ${mac(1)}`);
  const first = await startVm(undo, two, mac(1));
  await run(two, `vm set db --mac ${mac(3)}`);
  const other = await startVm(undo, two, mac(3));
  expect([first.end.address, other.end.address]).toEqual([web, db]);
  // As the manual says, or as BGP would.
  for (const ip of [web, db]) await sh(site, `ip route replace ${ip} via ${nodeAddress(two)}`);
  const answered = () => two.namespace.exec(["ip", "neighbour", "show", "proxy"]);
  for (const ip of isRouted ? [] : [web, db]) await expect.poll(answered).toContain(`${ip} `);

  // node-2 cannot repair the store while its broker is down.
  await two.broker.stop();
  await store.kill();
  await rm(store.folder, { recursive: true });
  await cp(backup, store.folder, { recursive: true });
  await store.start();
  await three.broker.start();
  await expect.poll(() => run(three, "reserve --list")).toMatch(/VM web.* elsewhere/);
  await run(three, "reclaim pause");
  const { stderr } = await move(db, three);
  expect(stderr).toContain(`node-2 may serve ${db}`);
  expect((await three.tryCocoonNet("reclaim", "resume")).stderr).toContain(
    "until node-2 has checked",
  );
  // The operator is wrong about node-2, so only ARP or ping is left.
  await run(three, /cocoon-net (reclaim resume .*)/.exec(stderr)![1]!);
  await run(three, `vm set web --mac ${mac(2)}`);
  expect(await undo.use(openVms(three)).boot(mac(2))).not.toBe(web);
  expect((await move(db, three)).stderr).toContain("another node on the link still serves it");

  await two.broker.start();
  for (const ip of [web, db])
    await expect.poll(() => three.via(ip)).toBe(isRouted ? ROUTER : nodeAddress(two));
  expect(await three.leaseOf(web)).toBeUndefined();
  expect(await sh(site, `ping -c 1 -w 60 ${web}`)).toContain(" 1 received");
});

const backups = Object.keys(centralServers).flatMap((kind) =>
  ["before", "after"].map((time) => [kind, time] as const),
);

test.each(oneOf(backups))(
  "%s, backup %s the forget: a silent claimant keeps it",
  async (kind, time) => {
    await using undo = new AsyncDisposableStack();
    const { nodes, store, folder } = undo.use(await localCluster(kind, [[], [], []]));
    const [dead, two, three] = [nodes[0]!, nodes[1]!, nodes[2]!];
    const web = await run(dead, "reserve --vm web --cluster");
    const db = await run(dead, "reserve --vm db --cluster");
    await dead.broker.stop();
    await dead.plug("down");
    const forget = (on: LocalNode) => run(on, "node forget node-1 --confirm-powered-off");
    if (time === "after") await forget(two);
    const backup = join(folder, "backup");
    await store.kill();
    await cp(store.folder, backup, { recursive: true });
    await store.start();
    if (time === "before") await forget(two);

    // Only a reservation arrives, so node-2 answers neither ARP nor ping for it.
    const move = (ip: string, to: LocalNode) => to.tryCocoonNet("move", ip, "--to", to.name);
    await expect.poll(() => move(web, two)).toMatchObject({ code: 0 });
    await expect.poll(() => three.via(web)).toBe(nodeAddress(two));
    // node-3 stops first, so that it has had little time to save what it knows.
    for (const node of [three, two]) await node.broker.stop();
    await store.kill();
    await rm(store.folder, { recursive: true });
    await cp(backup, store.folder, { recursive: true });
    await store.start();
    if (time === "before") await forget(three);
    await three.broker.start();
    await expect.poll(() => run(three, "reserve --list")).toMatch(/VM web.* elsewhere/);

    await run(three, `vm set web --mac ${mac(2)}`);
    expect(await undo.use(openVms(three)).boot(mac(2))).not.toBe(web);
    const why = `node-2 may serve ${web}: it has not checked the store`;
    expect((await three.tryCocoonNet("status")).stdout).toContain(why);
    expect((await move(web, three)).stderr).toContain(why);

    // No command is needed once node-2 is back.
    await two.broker.start();
    await expect.poll(() => three.via(web)).toBe(nodeAddress(two));
    await expect.poll(() => move(db, three)).toMatchObject({ code: 0 });
    await run(two, `vm set web --mac ${mac(1)}`);
    expect((await startVm(undo, two, mac(1))).end.address).toBe(web);
    expect(await three.leaseOf(web)).toBeUndefined();
  },
);

test("a move in a restored store does not arrive a second time", async () => {
  await using undo = new AsyncDisposableStack();
  const kind = oneOf(Object.keys(centralServers))[0]!;
  const { nodes, store, folder } = undo.use(await localCluster(kind, [[], []]));
  const [home, other] = [nodes[0]!, nodes[1]!];
  const vm = await startVm(undo, home, mac(1));
  const ip = vm.end.address;
  const move = async (to: LocalNode) => (await to.tryCocoonNet("move", ip, "--to", to.name)).code;
  await expect.poll(() => run(home, "leases --cluster")).toContain(ip);

  // The backup has the move released, and not yet accepted.
  process.kill(other.broker.pid(), "SIGSTOP");
  {
    await using _command = home.startCocoonNet("move", ip, "--to", other.name);
    await expect.poll(() => home.broker.logs()).toContain(`${ip} went to node node-2`);
  }
  const backup = join(folder, "backup");
  await store.kill();
  await cp(store.folder, backup, { recursive: true });
  await store.start();
  process.kill(other.broker.pid(), "SIGCONT");
  await expect.poll(() => other.leaseOf(ip)).toBeDefined();
  await expect.poll(() => move(home)).toBe(0);
  const ping = () => sh(vm.namespace, `ping -c 1 -w 1 ${nodeAddress(other)} || true`);
  await expect.poll(ping).toContain(" 1 received");

  // node-1 cannot repair the store while its broker is down.
  for (const node of nodes) await node.broker.stop();
  await store.kill();
  await rm(store.folder, { recursive: true });
  await cp(backup, store.folder, { recursive: true });
  await store.start();
  const before = other.broker.logs().length;
  const since = () => other.broker.logs().slice(before);
  await other.broker.start();
  await expect.poll(since).toContain("registered in the cluster");
  const status = async () => (await other.tryCocoonNet("status")).stdout;
  await expect.poll(status).toContain(`the move of ${ip} waits for node-1`);
  await home.broker.start();
  await expect.poll(() => run(home, "leases --cluster")).toMatch(new RegExp(`${ip} .*node-1`));
  await expect.poll(status).not.toContain("waits for");
  expect(since()).not.toContain(`${ip} given to`);
  expect(await home.leaseOf(ip)).toMatchObject({ mac: mac(1) });
});
