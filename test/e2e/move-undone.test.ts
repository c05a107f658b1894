// An operator moves a running VM's address by mistake, and moves it back.

import { expect, test } from "vitest";
import { macToBytes } from "#core/address/address.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { type Tap, openTap } from "#test/kit/tap.ts";

const OWN = Buffer.from(macToBytes(mac(1)));
const ARP_REQUEST = Buffer.from("08060001080006040001", "hex");
const ARP_REPLY = Buffer.from("08060001080006040002", "hex");
const ICMP = 1;

/** A VM that answers ARP, counts the pings that it gets, and sends nothing by itself. */
function silentVm(tap: Tap, ip: string) {
  const address = Buffer.from(ip.split(".").map(Number));
  /** `asker` is a MAC and an address. */
  const reply = (asker: Buffer) =>
    tap.send(Buffer.concat([asker.subarray(0, 6), OWN, ARP_REPLY, OWN, address, asker]));
  let pings = 0;
  const timer = setInterval(() => {
    for (let frame = tap.receive(); frame !== undefined; frame = tap.receive())
      if (frame.subarray(12, 22).equals(ARP_REQUEST) && frame.subarray(38, 42).equals(address))
        reply(frame.subarray(22, 32));
      else if (frame[23] === ICMP && frame.subarray(30, 34).equals(address)) pings++;
  }, 10);
  return {
    announce: () => reply(Buffer.concat([Buffer.alloc(6, 0xff), address])),
    pings: () => pings,
    [Symbol.dispose]: () => clearInterval(timer),
  };
}

test("a silent VM gets its packets again when its address returns", async () => {
  await using cluster = await localCluster("etcd", [[], []]);
  const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
  const ip = (await one.cocoonNet("reserve", "--mac", mac(1))).trim();
  using tap = openTap(one);
  using vm = silentVm(tap, ip);
  async function getsPing() {
    const before = vm.pings();
    await two.namespace.attempt(["ping", "-c1", "-W0.2", ip]);
    return vm.pings() > before;
  }
  await expect
    .poll(() => {
      vm.announce();
      return one.leaseOf(ip);
    })
    .toBeDefined();
  // The new broker has seen no frame of the VM.
  await one.broker.stop();
  await one.broker.start();
  await expect.poll(getsPing).toBe(true);

  await one.cocoonNet("move", ip, "--to", "node-2");
  await expect.poll(getsPing).toBe(false);
  await one.cocoonNet("move", ip, "--to", "node-1");
  await expect.poll(getsPing).toBe(true);
  for (const { broker } of [one, two]) expect(broker.logs()).not.toContain("while leased");
});
