// Ages a node before its guests start: short-lived VMs have wrapped its pool, and all of them are deleted.

import { expect } from "vitest";
import { leasesAnswer, statusAnswer } from "#api/contract.ts";
import { macFromBytes } from "#core/address/address.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import type { Lab } from "./lab.ts";
import { GUESTS, isVm } from "./table.ts";

export const AGES = ["new", "aged", "aged and rebooted"] as const;
export type Age = (typeof AGES)[number];

/** VMs beyond the pool's size. */
const WRAPPED = 4;

/** On a wrapped pool the guests start one at a time, in this order. */
export const START_ORDER = [
  ...GUESTS.filter(({ isStatic }) => isStatic),
  ...GUESTS.filter(({ isStatic }) => !isStatic),
];

/** In the order in which the guests ask. A wrapped pool ignores a requested address, so these must be gone longest. */
const DHCP_ADDRESSES = GUESTS.filter((end) => isVm(end) && !end.isStatic).flatMap(
  ({ address, further }) =>
    further?.kind === "interface" ? [address, further.address] : [address],
);

export async function wrapPool(lab: Lab): Promise<void> {
  const pool = async () =>
    statusAnswer.parse((await lab.broker.ask("GET", "/v1/status")).body).pool;
  const leases = async () =>
    leasesAnswer.parse((await lab.broker.ask("GET", "/v1/leases")).body).leases;
  const macOf = (serial: number) => macFromBytes(Uint8Array.of(2, 0xa6, 0xed, 0, 0, serial));
  const { size } = await pool();
  {
    await using vms = openVms(lab.node);
    const boot = async (serial: number) => [await vms.boot(macOf(serial)), macOf(serial)] as const;
    const holders = new Map(await Promise.all(Array.from({ length: size }, (_, one) => boot(one))));
    async function remove(ip: string): Promise<void> {
      vms.unplug(holders.get(ip)!);
      const isGone = async () => (await leases()).find((one) => one.ip === ip)?.vmState === "gone";
      await waitFor(isGone, { what: `the VM of ${ip} to be gone` });
    }
    for (const [index, ip] of [...holders.keys()].slice(-WRAPPED).entries()) {
      await remove(ip);
      holders.set(...(await boot(size + index)));
    }
    for (const ip of DHCP_ADDRESSES) await remove(ip);
  }
  await waitFor(async () => (await pool()).available === size, { what: "all VMs to be gone" });
  expect(await pool()).toMatchObject({ free: 0, leased: size });
}
