// A running VM keeps its traffic when it does ordinary things, and the node says whether it runs.

import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Mac } from "#core/address/address.ts";
import { readMirror } from "#test/crash/mirror-file.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { startLeasingNode } from "#test/kit/leasing-node.ts";
import {
  GATEWAY,
  GUEST_CONFLIST,
  type ServingNode,
  ping,
  startNode,
  waitForState,
} from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { datagram, inSet, isolatedPorts, passes, reported, run } from "./vm-frames.ts";

const mac = (number: number) => `52:54:00:37:00:0${number}` as Mac;
const drops = async (node: ServingNode) =>
  (await node.status()).warnings.filter((one) => one.includes("dropped"));

/** A Linux guest that asks once, as `ip=dhcp` does, and never renews. */
async function bootOnce(node: ServingNode, number: number) {
  const { namespace } = await node.plugGuest(`vm${number}`, mac(number));
  const asked = await namespace.exec([
    "sh",
    "-c",
    "busybox udhcpc -i eth0 -f -q -n -t 30 -T 1 -s /bin/true 2>&1",
  ]);
  const ip = /lease of (\S+)/.exec(asked)?.[1] ?? "";
  await run({ namespace }, `ip address add ${ip}/24 dev eth0`);
  return { namespace, ip };
}

test("a lease is extended while its VM answers for the address, and ends when the VM has dropped it", async () => {
  await using node = await startLeasingNode({
    mortal: true,
    env: { COCOON_NET_DHCP_LEASE_SECONDS: "3600" },
  });
  const [using, idle] = [await bootOnce(node, 1), await bootOnce(node, 2)];
  await run(idle, "ip address flush dev eth0");
  node.control.advance(3_601_000);
  await waitForState(node, idle.ip, "cooling");
  expect(await node.lease(using.ip)).toMatchObject({ state: "leased", mac: mac(1) });
  await using.namespace.exec(ping(GATEWAY));
  const expiry = async () =>
    Date.parse((await readMirror(node)).find(({ ip }) => ip === using.ip)?.expiry ?? "");
  await waitFor(async () => (await expiry()) > Date.now() + 7_000_000, {
    what: "the new end in leases.json",
  });
});

test("both addresses of one VM pass on both its ports, and on no other", async () => {
  await using node = await startNode();
  const names = ["btAAAAAAAA-0", "btAAAAAAAA-1", "first", "second"];
  const taps = names.map((name, number) => node.vms.plug(mac(number), name));
  const ips: string[] = [];
  for (const number of names.keys()) ips.push(await node.vms.boot(mac(number)));
  async function allowed(from: number) {
    const found = [];
    for (const [owner, ip] of ips.entries())
      if (await passes(node, taps[from]!, mac(from), ip)) found.push(owner);
    return found;
  }
  expect([await allowed(0), await allowed(1), await allowed(2)]).toEqual([[0, 1], [0, 1], [2]]);
  await reported(node, ` --mac ${mac(3)},${mac(2)}`);
  await node.cocoonNet("vm", "set", "db", "--mac", `${mac(3)},${mac(2)}`);
  expect([await allowed(2), await allowed(3)]).toEqual([
    [2, 3],
    [2, 3],
  ]);
  await node.broker.stop();
  await node.broker.start();
  expect([await allowed(1), await allowed(3)]).toEqual([
    [0, 1],
    [2, 3],
  ]);
  await node.cocoonNet("vm", "set", "db", "--mac", mac(3));
  await node.cocoonNet("leases", "--forget", ips[1]!, "--force");
  expect([await allowed(0), await allowed(3)]).toEqual([[0], [3]]);
});

test("a VM is running, off while its tap is down, and gone with its tap", async () => {
  await using node = await startNode();
  node.vms.plug(mac(1), "old");
  const ip = await node.vms.boot(mac(1));
  const becomes = (state: string) =>
    waitFor(async () => (await node.lease(ip))?.vmState === state, {
      what: `the VM to be ${state}`,
    });
  await becomes("running");
  await run(node, "ip link set old down");
  await becomes("off");
  // The node's frames for the VM may go to another port now, where its snapshot is restored.
  expect(await run(node, "nft list set bridge cocoon-net taken")).not.toContain(mac(1));
  node.vms.unplug(mac(1));
  await becomes("gone");
  expect(await node.cocoonNet("leases")).toMatch(/ VM\n.* gone\n/);
  expect(await node.cocoonNet("why", mac(1))).toContain("gone)");
});

test("vm release refuses a running VM, and takes one that has just ended", async () => {
  await using node = await startNode();
  await node.cocoonNet("vm", "set", "db", "--mac", mac(1));
  node.vms.plug(mac(1), "db0");
  const ip = await node.vms.boot(mac(1));
  await expect(node.cocoonNet("vm", "release", "db")).rejects.toThrow("still runs on port db0");
  node.vms.unplug(mac(1));
  expect((await node.broker.ask("DELETE", "/v1/vms/db/leases")).body).toMatchObject({
    released: [ip],
  });
});

test("a drop is a problem only while it harms the VM", async () => {
  await using node = await startNode();
  const original = node.vms.plug(mac(1), "original");
  const ip = await node.vms.boot(mac(1));
  const segment = (source: string, flags: number) => {
    const frame = Buffer.concat([datagram(mac(1), source), Buffer.alloc(4)]);
    frame[23] = 6;
    frame.writeUInt16BE(40, 16);
    frame[47] = flags;
    return frame;
  };
  const [FIN, SYN] = [0x11, 0x02];
  original.send(segment("172.17.0.2", FIN));
  const clone = node.vms.plug(mac(2), "clone");
  await inSet(node, "guarded", "clone");
  clone.send(datagram(mac(1), ip));
  await reported(node, "port clone");
  expect(await drops(node)).toHaveLength(1);
  await node.vms.boot(mac(2));
  expect(await drops(node)).toEqual([]);
  original.send(segment("172.17.0.2", SYN));
  expect(await reported(node, "port original")).toContain(
    ` --mac ${mac(1)} --source 172.17.0.2/32`,
  );
  await run(node, "ip link set original down");
  await waitFor(async () => (await drops(node)).length === 0, { what: "the end of the problem" });
});

test("after an isolating Go version, plain ports stay connected until the operator chooses an isolation", async () => {
  const plugins = [
    { type: "bridge", bridge: "cni0", ipam: {}, portIsolation: true, macspoofchk: true },
  ];
  const conflist = JSON.stringify({ cniVersion: "1.0.0", name: "cocoon-dhcp", plugins });
  await using node = await startNode();
  await node.broker.stop();
  for (const name of ["ledger", "node.json", "guards.json"])
    await rm(join(node.paths.state, name), { recursive: true });
  await writeFile(join(node.paths.conflists, GUEST_CONFLIST), conflist);
  await node.broker.start();
  await run(node, "sysctl -qw net.bridge.bridge-nf-call-iptables=1");
  const [one, other] = [await bootOnce(node, 1), await bootOnce(node, 2)];
  await bootOnce(node, 3);
  await run(node, "ip link set guest3 down");
  await run(node, "ip link set guest3 name veth0123abcd up");
  await waitFor(async () => (await isolatedPorts(node)).length > 0, {
    what: "the isolation of the bridge plugin's port",
  });
  await node.broker.stop();
  await node.broker.start();
  expect(await isolatedPorts(node)).toEqual(["veth0123abcd"]);
  await one.namespace.exec(ping(other.ip));
  await node.broker.stop();
  await using _strict = await startBroker({ ...node, flags: ["--guest-isolation=strict"] });
  expect((await isolatedPorts(node)).toSorted()).toEqual(["guest1", "guest2", "veth0123abcd"]);
});
