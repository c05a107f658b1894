// A host dies, and its VMs start on nodes that already serve.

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

const [ID, NEW_ID] = ["ABCDEFGHIJKLMNOPQRSTUVWXYZ", "BBCDEFGHIJKLMNOPQRSTUVWXYZ"];
const run = async (node: LocalNode, line: string) =>
  (await node.cocoonNet(...line.split(" "))).trim();

test.each(oneOf(Object.keys(centralServers)))("%s: each VM gets its address", async (kind) => {
  await using undo = new AsyncDisposableStack();
  const { nodes } = undo.use(await localCluster(kind, [[], ["--follow"], []]));
  const [dead, two, three] = [nodes[0]!, nodes[1]!, nodes[2]!];
  const [old, second, third] = nodes.map((node) => undo.use(openVms(node)));
  const net = undo.use(await namespaces("before", "after", "pod"));
  const pod = addressOf(await addPod(two, { id: "pod", namespace: net.pod }));
  const subnet = await dead.route();
  await run(dead, `vm set db --mac ${mac(1)} --mac ${mac(2)} --source 192.168.50.0/24`);
  const db = [await old!.boot(mac(1)), await old!.boot(mac(2))];
  const web = await run(dead, "reserve --vm web --cluster");
  const fixed = await run(dead, `reserve --vm fixed --mac ${mac(3)}`);
  const spare = await run(dead, "reserve --vm spare");
  const unnamed = await old!.boot(mac(4));
  await run(three, `vm set guest --mac ${mac(5)}`);
  const guest = await third!.boot(mac(5));
  third!.unplug(mac(5));
  await run(dead, `move ${guest} --to node-1`);
  const cocoon = await startCocoonDaemon(join(dead.folder, "cocoond.sock"));
  undo.use(cocoon).add(ID, "app");
  const before = { id: ID, namespace: await asCocoonVm(dead, net.before, ID) };
  const app = addressOf(await addPod(dead, before));
  await expect.poll(() => run(two, "leases --cluster")).toMatch(new RegExp(`${app} .*app`));
  await dead.broker.stop();
  await dead.plug("down");
  const silent = await two.tryCocoonNet("move", unnamed, "--to", "node-2");
  expect(silent.stderr).toContain("node forget node-1");
  const forgotten = await two.tryCocoonNet("node", "forget", "node-1", "--confirm-powered-off");
  expect(forgotten.stderr).toContain("8 addresses stay with their VMs");
  for (const node of [two, three])
    await expect.poll(() => run(node, "reserve --list")).toMatch(/VM spare.* elsewhere/);
  await run(two, "reserve --remove --vm spare");
  await expect.poll(() => run(three, "reserve --list")).not.toContain(spare);

  // The cluster chooses another block, and a MAC alone takes nothing.
  expect(JSON.parse(await run(two, "pool add -o json")).subnet).not.toBe(subnet);
  expect(await second!.boot(mac(4))).not.toBe(unnamed);
  await run(three, `move ${unnamed} --to node-3`);
  using moved = await runVm(three, mac(4));
  expect([moved.ip, await moved.reaches(pod)]).toEqual([unnamed, true]);

  // By name: two interfaces with their record, and a static address.
  await run(two, `vm set db --mac ${mac(1)} --mac ${mac(2)}`);
  expect([await second!.boot(mac(1)), await second!.boot(mac(2))]).toEqual(db);
  await expect.poll(() => two.via("192.168.50.0/24")).toBe(db[0]);
  await run(three, `vm set fixed --mac ${mac(3)}`);
  using still = await runVm(three, mac(3), fixed);
  expect(await still.reaches(pod)).toBe(true);
  await expect.poll(() => run(three, "reserve --list")).toMatch(/VM fixed.* leased/);

  // An address that had moved to the dead node, for a VM with a new MAC.
  await expect.poll(() => three.leaseOf(guest)).toBeDefined();
  await run(two, `vm set guest --mac ${mac(6)}`);
  using renewed = await runVm(two, mac(6), guest);
  expect(await renewed.reaches(pod)).toBe(true);

  // Cocoon gives the VM a new ID.
  undo.use(await startCocoonDaemon(join(two.folder, "cocoond.sock"))).add(NEW_ID, "app");
  const after = { id: NEW_ID, namespace: await asCocoonVm(two, net.after, NEW_ID) };
  // An ADD waits less than a second for Cocoon's list.
  const start = () => callNetwork(two, "DEL", after).then(() => addPod(two, after));
  await expect.poll(() => start().then(addressOf)).toBe(app);

  // Of two claimants, one wins.
  await run(two, `vm set web --mac ${mac(7)}`);
  await run(three, `vm set web --mac ${mac(8)}`);
  const got = await Promise.all([second!.boot(mac(7)), third!.boot(mac(8))]);
  expect(got.filter((ip) => ip === web)).toHaveLength(1);
  const leases = await Promise.all([two.leaseOf(web), three.leaseOf(web)]);
  expect(leases.map((lease) => lease !== undefined)).toEqual(got.map((ip) => ip === web));
});
