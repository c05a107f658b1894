// A VM migrates while a broker or the routes are off, and the commands say what is true.

import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { runVm } from "#test/kit/running-vm.ts";
import { ROUTER } from "#test/demo/site.ts";
import { addPod, addressOf } from "./runtime.ts";

const status = async (node: LocalNode) => (await node.tryCocoonNet("status", "-o", "wide")).stdout;

test("a VM that migrates during its old broker's restart keeps its address", async () => {
  await using undo = new AsyncDisposableStack();
  const { nodes, site, store } = undo.use(await localCluster("etcd", [[], ["--follow"]]));
  const [one, two] = [nodes[0]!, nodes[1]!];
  const net = undo.use(await namespaces("pod", "guest"));
  const pod = addressOf(await addPod(one, { id: "pod", namespace: net.pod }));
  const vm = undo.use(await runVm(one, mac(1)));
  const stopped = await runVm(one, mac(2));
  expect(await vm.reaches(pod)).toBe(true);
  const etcdctl = ["env", "ETCDCTL_API=3", "etcdctl", "--endpoints", new URL(store.url).host];
  const left = () => site.exec([...etcdctl, "get", "/cocoon-net/guards/departures/node-1"]);

  await one.broker.kill();
  vm.resumeOn(two)[Symbol.dispose]();
  await one.broker.start();
  expect(await vm.reaches(pod)).toBe(true);
  expect(await left()).not.toContain(mac(2));

  // The old node shows no quarantine for it.
  expect(await one.cocoonNet("leases")).not.toContain(`${vm.ip} `);
  expect(await one.cocoonNet("why", vm.ip)).toContain("has moved to another node");
  const { pool } = JSON.parse((await one.tryCocoonNet("status", "-o", "json")).stdout);
  expect(pool).toMatchObject({ quarantined: 0, size: 252, free: 250 });

  // The new node needs the store's copy of the lease.
  const copy = [...etcdctl, "get", `/cocoon-net/pool/${stopped.ip}`];
  await expect.poll(() => site.exec(copy)).toContain(mac(2));

  // After a long stop, the broker cannot tell when a port went.
  await one.broker.stop();
  stopped[Symbol.dispose]();
  const old = "flush set bridge cocoon-net alive; add element bridge cocoon-net alive { 1 }";
  await one.namespace.exec(["nft", old]);
  await one.broker.start();
  const link = `link add port0 type veth peer name eth0 netns ${net.guest.path}`;
  await two.namespace.exec(["ip", ...link.split(" ")]);
  await two.namespace.exec("ip link set port0 master cni0 up".split(" "));
  await net.guest.exec(["ip", "link", "set", "eth0", "address", mac(2), "up"]);
  await net.guest.exec(["ip", "address", "add", `${stopped.ip}/24`, "dev", "eth0"]);
  const ping = async () => (await net.guest.attempt(["ping", "-c1", "-W1", pod])).code;
  await expect
    .poll(() => ping().then(() => status(two)))
    .toContain(`its address ${stopped.ip} is still on node-1, which has not confirmed`);
  expect(await status(two)).toContain(`VM ${mac(2)} on port port0 has no network`);
  expect(await status(two)).toContain(`cocoon-net move ${stopped.ip} --to node-2`);
  expect(await left()).not.toMatch(new RegExp(`"vms":{[^}]*${mac(2)}`));
  await two.cocoonNet("move", stopped.ip, "--to", "node-2");
  await expect.poll(ping).toBe(0);
  expect(await status(two)).not.toContain("has no network");

  // Routes stay on while addresses have moved.
  const refused = await one.tryCocoonNet("cluster", "edit", "--routes", "off");
  expect(refused.stderr).toContain(`cocoon-net move ${vm.ip} --to node-1`);
  const config = await site.exec([...etcdctl, "get", "--print-value-only", "/cocoon-net/config"]);
  const edit = (routes: boolean) =>
    site.exec([
      ...etcdctl,
      "put",
      "/cocoon-net/config",
      JSON.stringify({ ...JSON.parse(config), routes }),
    ]);
  await edit(false);
  for (const node of nodes)
    await expect.poll(() => status(node)).toContain("moved addresses have no route");
  await edit(true);
  await expect.poll(() => status(two)).not.toContain("no route");
  expect(await two.cocoonNet("pool", "add")).toContain("The other nodes route the block");

  // The path to a node on another link names that node and the route.
  await one.namespace.exec(["ip", "route", "add", "192.0.2.12", "via", ROUTER]);
  const block = JSON.parse((await two.tryCocoonNet("status", "-o", "json")).stdout).pool.subnet;
  await one.namespace.exec(["ip", "route", "add", block, "via", ROUTER]);
  const { stdout } = await one.tryCocoonNet("doctor", "--traffic", "--cluster");
  expect(stdout).toMatch(/^pod +node-2 +fails .*not on the same link/m);
  expect(stdout).toContain(`next: the network needs the route ${block} via 192.0.2.12`);
});
