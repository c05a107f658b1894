// doctor --traffic SUBJECT names the means by which a VM or pod was cut off, and no other cause.

import { beforeAll, expect, test } from "vitest";
import { everyNth, oneOf } from "#test/kit/sweep.ts";
import { type Guest, type Lab, MEANS, TARGET, causeOf, startLab } from "./cut-off.ts";

let lab: Lab;
beforeAll(async () => {
  lab = await startLab();
  return () => lab[Symbol.asyncDispose]();
});

/** An ARP request of the node also gives the guest its gateway's MAC. Only a reply makes that entry reachable. */
const isConnected = async (guest: Guest) =>
  (await lab.reaches(guest)) &&
  (await lab.sh("ip neighbour show $GW nud reachable", guest, guest.namespace)) !== "";

test.each(everyNth(9, MEANS))("$name", async (means) => {
  for (const guest of oneOf([lab.vm, lab.pod])) {
    await expect.poll(() => isConnected(guest)).toBe(true);
    await lab.sh(means.cut, guest);
    try {
      expect(await isConnected(guest)).toBe(false);
      const { code, faults } = await lab.trace(guest.name, "--to", TARGET);
      expect(faults).not.toEqual([]);
      for (const { detail, inferred } of faults) {
        expect(detail).toMatch(causeOf(means, guest));
        expect([inferred, detail.includes("inferred")], detail).toEqual([
          !means.isObserved,
          !means.isObserved,
        ]);
        for (const other of MEANS.filter(
          ({ cause }) => !cause.includes(" ops,") && cause !== means.cause,
        ))
          expect(detail).not.toMatch(causeOf(other, guest));
      }
      expect(code).toBe(7);
    } finally {
      await lab.sh(means.mend, guest);
    }
  }
});

test("an uplink that answers no ARP request gets no reply from its router", async () => {
  await expect.poll(() => lab.reaches(lab.vm)).toBe(true);
  // An ARP request of the node would give the router the node's MAC.
  await lab.sh(`mac=$(ip neighbour show $ROUTER dev eth0 | cut -d' ' -f3)
    ip neighbour replace $ROUTER dev eth0 lladdr $mac nud permanent
    sysctl -qw net/ipv4/conf/eth0/arp_ignore=8`);
  try {
    await lab.node.uplink.exec(["ip", "neighbour", "flush", "all"]);
    expect(await lab.reaches(lab.vm)).toBe(false);
    const { faults } = await lab.trace(lab.vm.name, "--to", TARGET);
    expect(faults).not.toEqual([]);
    for (const { detail } of faults) expect(detail).toContain("eth0/arp_ignore is 8");
  } finally {
    await lab.sh("sysctl -qw net/ipv4/conf/eth0/arp_ignore=0; ip neighbour del $ROUTER dev eth0");
  }
});

test("the node's own ARP requests do not hide that it answers none", async () => {
  const { node, vm } = lab;
  await expect.poll(() => lab.reaches(vm)).toBe(true);
  const ask = `while :; do timeout 0.1 busybox arping -c 1 -I cni0 ${vm.ip}; sleep 0.05; done`;
  await using _requests = node.namespace.spawn(["sh", "-c", ask]);
  await lab.sh("sysctl -qw net/ipv4/conf/all/arp_ignore=8");
  try {
    const { faults } = await lab.trace(vm.name, "--to", TARGET);
    expect(faults).not.toEqual([]);
    for (const { detail } of faults) expect(detail).toContain("all/arp_ignore is 8");
  } finally {
    await lab.sh("sysctl -qw net/ipv4/conf/all/arp_ignore=0");
  }
});
