// A virtual machine goes to another node of the fake GKE, and its address with it: two brokers, a real etcd, a real DHCP client.
import { expect, test } from "vitest";
import { makeGkeSite, PARENT } from "#test/demo/gke-site.ts";
import { ROUTER } from "#test/demo/site.ts";
import { dhcpClient } from "#test/demo/tenant.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { centralServers, endRecovery } from "#test/kit/central-server.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import type { CloudNode } from "./cloud-node.ts";

const MAC = "52:54:00:c0:01:01";

type Lease = { ip: string; state: string; mac?: string; until?: string };

const leaseOf = async (node: CloudNode, ip: string): Promise<Lease | undefined> =>
  (JSON.parse(await node.cocoonNet("leases", "-o", "json")) as Lease[]).find(
    (lease) => lease.ip === ip && lease.state === "leased",
  );

test("it keeps its address and the time that was left, and those on both nodes reach it", async () => {
  await using undo = new AsyncDisposableStack();
  const folder = undo.use(await temporaryFolder()).path;
  const net = undo.use(await namespaces("site", "one", "two"));
  const site = undo.use(await makeGkeSite(net.site, folder, 2));
  const store = undo.use(await centralServers["etcd"]!({ namespace: net.site, ip: ROUTER }));
  const join = async (index: number, namespace: typeof net.one): Promise<CloudNode> => {
    const node = await site.join(index, namespace, store.url);
    if (index === 1) {
      await node.cocoonNet("cluster", "init", "--platform", "gke", "--parent", PARENT);
      await endRecovery(net.site, store);
    }
    await node.cocoonNet("init", "--platform", "gke", "--movable", "--pool-size", "3");
    undo.use(await startBroker({ ...node, flags: index === 1 ? ["--follow"] : [] }));
    return node;
  };
  const one = await join(1, net.one);
  const two = await join(2, net.two);
  const stays = undo.use(await dhcpClient({ ...one, mac: "52:54:00:c0:01:02" }));
  const there = undo.use(await dhcpClient({ ...two, mac: "52:54:00:c0:02:02" }));
  const machine = await dhcpClient({ ...one, mac: MAC });
  const ip = await machine.address();
  const before = await leaseOf(one, ip);
  await there.ping(ip);
  const known = async () => (await two.cocoonNet("leases", "--cluster")).includes(ip);
  await waitFor(known, { what: "the store to know of it" });

  await machine[Symbol.asyncDispose]();
  await two.cocoonNet("move", MAC, "--to", "node-2");
  expect(await leaseOf(one, ip)).toBeUndefined();
  expect(await leaseOf(two, ip)).toMatchObject({ mac: MAC, until: before?.until });
  const moved = undo.use(await dhcpClient({ ...two, mac: MAC }));
  expect(await moved.address()).toBe(ip);
  for (const [from, to] of [
    [stays, moved],
    [there, moved],
    [moved, stays],
    [moved, there],
  ] as const)
    await from.ping(await to.address());

  // Its first node runs with --follow: the address comes home by itself, and the guest is given no other one meanwhile.
  await moved[Symbol.asyncDispose]();
  const etcdctl = ["env", "ETCDCTL_API=3", "etcdctl", "--endpoints", new URL(store.url).host];
  const departed = () => net.site.exec([...etcdctl, "get", "/cocoon-net/guards/departures/node-2"]);
  await expect.poll(departed).toContain(MAC);
  const home = undo.use(await dhcpClient({ ...one, mac: MAC }));
  expect(await home.address()).toBe(ip);
  await there.ping(ip);

  // A deleted VM's address returns to its block, in the cloud too.
  await home[Symbol.asyncDispose]();
  await two.cocoonNet("move", ip, "--to", "node-2");
  for (let step = 0; step < 2; step++) await two.cocoonNet("leases", "--forget", ip);
  await expect.poll(() => one.cocoonNet("nodes")).not.toContain(`${ip}/32`);
  await one.cocoonNet("reserve", ip, "--mac", "52:54:00:c0:01:03");
  const next = undo.use(await dhcpClient({ ...one, mac: "52:54:00:c0:01:03" }));
  expect(await next.address()).toBe(ip);
  await there.ping(ip);
  const refused = await one.tryCocoonNet("move", await stays.address(), "--to", "node-3");
  expect(refused.stderr).toContain("no node node-3 is registered");
  expect(await site.fake.unexpected()).toEqual([]);
});
