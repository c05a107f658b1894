// A VM that resumes sends no DHCP request, and still gets its last address back.

import { expect, test } from "vitest";
import type { Mac } from "#core/address/address.ts";
import { GATEWAY, type ServingNode, startNode, waitForState } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { BROADCAST_MAC, ethernet } from "./ethernet.ts";
import { inSet, passes, reported, run } from "./vm-frames.ts";

const mac = (number: number) => `52:54:00:49:02:0${number}` as Mac;

/** Does what the libvirt hook does between a VM's start, its end and its next start. */
async function bootAndDestroy(node: ServingNode, number: number): Promise<string> {
  const name = `vm${number}`;
  const ip = await node.vms.boot(mac(number));
  await node.cocoonNet("vm", "set", name, "--mac", mac(number));
  node.vms.unplug(mac(number));
  await node.cocoonNet("vm", "release", name);
  expect(await node.lease(ip)).toMatchObject({ state: "cooling" });
  await node.cocoonNet("vm", "set", name, "--mac", mac(number));
  return ip;
}

test("a resumed VM gets its address on a tap or a veth, unless another VM has it", async () => {
  await using node = await startNode();
  const [own, taken, behindVeth] = [
    await bootAndDestroy(node, 1),
    await bootAndDestroy(node, 2),
    await bootAndDestroy(node, 3),
  ];
  await node.cocoonNet("reserve", taken, "--mac", mac(4));
  expect(await node.vms.boot(mac(4))).toBe(taken);
  const { namespace } = await node.plugGuest("vm", mac(3));
  await run({ namespace }, `ip address add ${behindVeth}/24 dev eth0`);

  const [first, second] = [node.vms.plug(mac(1), "first"), node.vms.plug(mac(2), "second")];
  await inSet(node, "guarded", "second");
  expect(await passes(node, second, mac(2), own)).toBe(false);
  // QEMU's announcement.
  first.send(ethernet(BROADCAST_MAC, mac(1), 0x8035, Buffer.alloc(46)));
  await waitFor(() => passes(node, first, mac(1), own), { what: "the resumed VM's traffic" });
  expect(await node.lease(own)).toMatchObject({ state: "leased", vmID: "vm1", port: "first" });
  expect(await node.routeOf(own)).toContain("cni0");
  expect(node.broker.logs()).not.toMatch(/port\.dropped.*first|0x8035/);

  expect(await passes(node, second, mac(2), taken)).toBe(false);
  await reported(node, `which is leased to ${mac(4)}`);
  expect(await node.lease(taken)).toMatchObject({ mac: mac(4) });
  await waitForState(node, behindVeth, "leased");
  expect(await node.lease(behindVeth)).toMatchObject({ mac: mac(3) });
  await node.cocoonNet("fsck");
});

test("a VM's last frames do not undo its release, but further use does", async () => {
  await using node = await startNode();
  const ip = await node.vms.boot(mac(1));
  const tap = node.vms.plug(mac(1));
  await node.vms.send({ type: "release", mac: mac(1), ciaddr: ip, serverId: GATEWAY });
  await waitForState(node, ip, "cooling");
  const releasedAt = Number((await node.lease(ip))?.since);
  await waitFor(() => passes(node, tap, mac(1), ip), { what: "the VM's traffic" });
  expect(Number((await node.lease(ip))?.since) - releasedAt).toBeGreaterThan(2_000);
});
