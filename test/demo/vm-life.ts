// The demo's VM life cycle: deleted and released, woken with a new MAC, and replaced by another VM on the same tap.
import { join } from "node:path";
import { askSocket } from "#test/kit/broker-process.ts";
import type { Node } from "#test/kit/node.ts";
import type { Steps } from "./steps.ts";
import { type Tenant, dhcpClient, virtualMachine } from "./tenant.ts";

const WITH_QEMU = process.env["DEMO_VM"] !== "0";
const MACS = { first: "52:54:00:c0:c0:01", woken: "52:54:00:c0:c0:02", next: "52:54:00:c0:c0:03" };
const TAP = "tap-demo";

/** Without QEMU there is no tap to reuse. */
export const LIFE_STEPS = WITH_QEMU ? 4 : 3;

export function bootFirstVm(steps: Steps, node: Node): Promise<Tenant> {
  const title = WITH_QEMU ? "boot a VM under QEMU" : "start a DHCP client in place of a VM";
  return steps.step(title, () => boot(node, { mac: MACS.first }));
}

/** Takes the first VM through its life cycle. Returns the VM that runs at the end. */
export async function showLifeCycle(steps: Steps, node: Node, first: Tenant): Promise<Tenant> {
  await using undo = new AsyncDisposableStack();
  const ip = await first.address();
  const path = `/v1/leases/${MACS.first}`;
  await steps.step(`delete the VM and release its lease: DELETE ${path}`, async () => {
    await first[Symbol.asyncDispose]();
    const { status } = await askSocket(join(node.folder, "control.sock"), "DELETE", path);
    const leases = await node.cocoonNet("leases", "--state", "leased");
    if (status !== 204 || leases.includes(MACS.first))
      throw new Error(`the control socket answered ${status}; the leases are:\n${leases}`);
  });
  const reserve = ["reserve", ip, "--mac", MACS.woken];
  await steps.step(`cocoon-net ${reserve.join(" ")}`, () => node.cocoonNet(...reserve));
  if (WITH_QEMU) await node.namespace.exec(["ip", "tuntap", "add", TAP, "mode", "tap"]);
  let vm = await steps.step("wake the VM with that new MAC", async () => {
    const woken = undo.use(await boot(node, { mac: MACS.woken, tap: TAP }));
    if ((await woken.address()) !== ip) throw new Error(`the VM did not get ${ip} back`);
    return woken;
  });
  steps.show(`the VM has ${ip} again and answers pings`);
  if (WITH_QEMU) {
    vm = await steps.step("power the VM off and boot another VM on the same tap", async () => {
      await vm[Symbol.asyncDispose]();
      const next = undo.use(await boot(node, { mac: MACS.next, tap: TAP }));
      if ((await next.address()) === ip) throw new Error(`another VM got the reserved ${ip}`);
      return next;
    });
    steps.show(`the new VM has ${await vm.address()} and answers pings`);
  }
  undo.move();
  return vm;
}

/** Returns once the VM has an address and answers a ping. */
async function boot(node: Node, card: { mac: string; tap?: string }): Promise<Tenant> {
  await using undo = new AsyncDisposableStack();
  const vm = undo.use(await (WITH_QEMU ? virtualMachine : dhcpClient)({ ...node, ...card }));
  await node.namespace.exec(["ping", "-c", "1", "-w", "60", await vm.address()]);
  undo.move();
  return vm;
}
