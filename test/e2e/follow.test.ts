// A VM's address follows it to another node: after a live migration, by a reservation of the cluster, and by its Cocoon ID.

import { join } from "node:path";
import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { startCocoonDaemon } from "#test/kit/cocoon-daemon.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, asCocoonVm, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { runVm } from "#test/kit/running-vm.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { addPod, addressOf, callNetwork } from "./runtime.ts";

const KINDS = Object.keys(centralServers);
const VM_ID = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
const status = async (node: LocalNode) => (await node.tryCocoonNet("status")).stdout;

test.each(oneOf(KINDS))("%s: --follow fetches the address of a VM that has left", async (kind) => {
  await using undo = new AsyncDisposableStack();
  const { nodes, store } = undo.use(await localCluster(kind, [["--follow"], ["--follow"], []]));
  const [one, two, three] = [nodes[0]!, nodes[1]!, nodes[2]!];
  const net = undo.use(await namespaces("pod", "before", "after"));
  const pod = addressOf(await addPod(three, { id: "pod", namespace: net.pod }));
  const vm = undo.use(await runVm(one, mac(1)));
  expect(await vm.reaches(pod)).toBe(true);

  // The VM's frames take nothing while its old port is there.
  const old = vm.resumeOn(two);
  expect(await vm.reaches(pod, 500)).toBe(false);
  expect(await one.leaseOf(vm.ip)).toMatchObject({ mac: mac(1) });
  old[Symbol.dispose]();
  expect(await vm.reaches(pod)).toBe(true);
  expect(await one.leaseOf(vm.ip)).toBeUndefined();
  expect(await one.namespace.exec(["nft", "list", "ruleset"])).toContain(`${mac(1)} . ${vm.ip}`);
  vm.resumeOn(one)[Symbol.dispose]();
  expect(await vm.reaches(pod)).toBe(true);
  await expect.poll(() => three.via(vm.ip)).toBeUndefined();

  // A Cocoon VM that the runtime attaches with its recorded address.
  const before = { id: VM_ID, namespace: await asCocoonVm(one, net.before, VM_ID) };
  const recorded = addressOf(await addPod(one, before));
  await net.before.exec(["ip", "link", "del", "eth0"]);
  const after = { id: VM_ID, namespace: await asCocoonVm(two, net.after, VM_ID) };
  expect(addressOf(await addPod(two, { ...after, runtimeConfig: { ips: [recorded] } }))).toBe(
    recorded,
  );
  await callNetwork(two, "DEL", after);
  const other = await callNetwork(two, "ADD", { ...after, runtimeConfig: { ips: [vm.ip] } });
  expect(other.code).not.toBe(0);
  expect(other.stdout).toContain(`it is not the address of VM ${VM_ID}`);

  // A new VM asks the store nothing.
  store.signal("SIGSTOP");
  const vms = undo.use(openVms(two));
  const xid = await vms.send({ type: "discover", mac: mac(2) });
  await expect.poll(() => vms.heard(xid)).toMatchObject([{ type: "offer" }]);
  store.signal("SIGCONT");
});

test.each(oneOf(KINDS))(
  "%s: a reservation of the cluster goes where its VM wakes",
  async (kind) => {
    await using undo = new AsyncDisposableStack();
    const { nodes, store } = undo.use(await localCluster(kind, [[], []]));
    const [one, two] = [nodes[0]!, nodes[1]!];
    const [first, second] = [undo.use(openVms(one)), undo.use(openVms(two))];
    const reserve = async (node: LocalNode, ...words: string[]) =>
      (await node.cocoonNet("reserve", ...words)).trim();
    const listed = (node: LocalNode) => expect.poll(() => reserve(node, "--list"));
    const ip = await reserve(one, "--vm", "db", "--cluster");
    expect(await reserve(two, "--vm", "db", "--cluster")).toBe(ip);
    await listed(two).toMatch(/VM db.* elsewhere/);
    await expect(reserve(two, "--remove", "--vm", "db")).rejects.toThrow("is on node-1");
    await one.cocoonNet("vm", "set", "db", "--mac", mac(1));
    expect(await first.boot(mac(1))).toBe(ip);

    // It hibernates without a release, and Cocoon wakes it with a new ID and MAC.
    first.unplug(mac(1));
    await two.broker.stop();
    const cocoon = undo.use(await startCocoonDaemon(join(two.folder, "cocoond.sock")));
    cocoon.add(VM_ID, "db");
    await two.broker.start();
    await listed(two).toMatch(/elsewhere/);
    await expect
      .poll(
        async () =>
          JSON.parse((await two.tryCocoonNet("status", "-o", "json")).stdout).cluster.member,
      )
      .toBe(true);
    second.plug(mac(2), `bt${VM_ID.slice(0, 8)}-0`);
    expect(await second.boot(mac(2))).toBe(ip);
    await listed(two).toMatch(/VM db.* leased/);
    await listed(one).toMatch(/VM db.* elsewhere/);

    // A second VM of that name gets an ordinary address while the first runs.
    await one.cocoonNet("vm", "set", "db", "--mac", mac(3));
    expect(await first.boot(mac(3))).not.toBe(ip);
    expect(await status(one)).toContain("its VM is still there");
    first.unplug(mac(3));
    await expect.poll(() => status(one)).not.toContain("its VM is still there");

    // So does a VM whose address cannot be fetched.
    const spare = await reserve(two, "--vm", "web", "--cluster");
    await one.cocoonNet("vm", "set", "web", "--mac", mac(4));
    await listed(one).toMatch(/VM web.* elsewhere/);
    await store.kill();
    expect(await first.boot(mac(4))).not.toBe(spare);
    expect(await status(one)).toContain(`VM web did not get its address ${spare}`);
    await store.start();

    // It gets its own at a later start.
    await expect
      .poll(async () => (await first.ask({ type: "discover", mac: mac(4) })).ip)
      .toBe(spare);
    await listed(two).toMatch(/VM web.* elsewhere/);
    await reserve(one, "--remove", "--vm", "web");
    await listed(two).not.toContain("web");
  },
);

test("a cluster reservation by MAC belongs to the VM's name, and needs one", async () => {
  await using cluster = await localCluster("redis", [[], []]);
  const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
  const byMac = ["reserve", "--vm", mac(1), "--cluster"];
  await one.cocoonNet("vm", "set", "db", "--mac", mac(1));
  const ip = await one.cocoonNet(...byMac);
  expect(await two.cocoonNet("reserve", "--vm", "db", "--cluster")).toBe(ip);
  expect(await two.tryCocoonNet(...byMac)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`cocoon-net vm set NAME --mac ${mac(1)}`),
  });
  await two.cocoonNet("vm", "set", "db", "--mac", mac(1));
  expect(await two.cocoonNet(...byMac)).toBe(ip);
});
