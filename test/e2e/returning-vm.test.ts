// A VM migrates back to the node that still has its lease. The node in between may have answered for its gateway.

import { expect, test } from "vitest";
import { ipv4FromUint, macFromBytes } from "#core/address/address.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { announce, runVm } from "#test/kit/running-vm.ts";
import { openTap } from "#test/kit/tap.ts";

const ARP = 0x0806;

test("a VM that returns to its lease is told its gateway's MAC", async () => {
  await using cluster = await localCluster("redis", [[]]);
  const node = cluster.nodes[0]!;
  const vm = await runVm(node, mac(1));
  vm[Symbol.dispose]();
  using tap = openTap(node);
  const told: string[] = [];
  function listen(): readonly string[] {
    announce(tap, mac(1));
    for (let frame = tap.receive(); frame !== undefined; frame = tap.receive())
      if (frame.readUInt16BE(12) === ARP && frame.readUInt16BE(20) === 2)
        told.push(`${ipv4FromUint(frame.readUInt32BE(28))} ${macFromBytes(frame.subarray(22))}`);
    return told;
  }
  const [bridge] = JSON.parse(await node.namespace.exec(["ip", "-j", "link", "show", node.bridge]));
  await expect.poll(listen).toContain(`${vm.ip.replace(/\d+$/, "1")} ${bridge.address}`);
});
