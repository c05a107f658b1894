// The commands of docs/sandboxes.md as printed, with QEMU and a Linux guest.

import { copyFile, mkdir, readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { expect, test } from "vitest";
import { namespaces } from "#test/kit/namespaces.ts";
import { joinUplink } from "#test/kit/node.ts";
import { type Running, run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { serviceHost } from "#test/packaging/service-host.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const PAGE = await readFile(`${ROOT}/docs/sandboxes.md`, "utf8");
const FOLDER = "/run/sandboxes";
/** Emulation on a busy machine is slow, and its timer interrupts come late. */
const BOOT = { limit: 600_000, flags: "console=ttyS0 no_timer_check quiet" };
const [MONITOR, QUIT] = ["\x01c", "\x01x"];

function blocksOf(heading: string): string[] {
  const section = PAGE.split("\n## ").find((text) => text.startsWith(heading)) ?? "";
  return [...section.matchAll(/^```\w*\n(.*?)^```$/gms)].map(([, block = ""]) => block);
}
const anyMac = (text: string): string => text.replace(/06(:\w\w){5}/, "MAC");

test("a VM starts without DHCP, is forked, and returns with its address", async () => {
  await using undo = new AsyncDisposableStack();
  const net = undo.use(await namespaces("node", "uplink"));
  await joinUplink(net.node, net.uplink, 1500);
  const host = undo.use(await serviceHost(net.node, undo.use(await temporaryFolder()).path));
  const sh = (script: string) => host.exec(["sh", "-ec", `cd ${FOLDER}\n${script}`]);
  await mkdir(host.path(FOLDER));
  await copyFile(`${ROOT}/.setup/kernel/vmlinuz`, host.path(`${FOLDER}/vmlinuz`));
  await run([`${ROOT}/test/vm/initramfs.sh`, host.path(`${FOLDER}/initrd.img`)]);
  await sh(
    "cocoon-net adopt --platform local --subnet 10.77.100.0/24 --manage-iptables --dns 192.0.2.53",
  );
  const broker = undo.use(host.spawn(["cocoon-net", "daemon"]));
  await waitFor(() => broker.stderr().includes('"msg":"serving"'), { what: "the broker" });

  /** The block's last command is QEMU. */
  function startVm(block: string): Running {
    const script = block.replace("qemu-", "exec qemu-").replace("console=ttyS0", BOOT.flags);
    return undo.use(host.spawn(["sh", "-ec", `cd ${FOLDER}\n${script}`]));
  }
  const says = (vm: Running, text: RegExp) =>
    waitFor(
      () => {
        if (vm.exit() !== undefined) throw new Error(`QEMU ended: ${vm.stdout()}${vm.stderr()}`);
        return text.test(vm.stdout());
      },
      { limit: BOOT.limit, what: `${text.source} of QEMU` },
    );

  const [attach = "", answer = "", boot = "", ping = ""] = blocksOf("Start a VM");
  const attached = await sh(attach);
  expect(anyMac(attached)).toBe(anyMac(answer));
  const parent = startVm(boot);
  await says(parent, /GUEST-UP/);
  await sh(ping);
  expect(parent.stdout()).not.toContain("GUEST-LEASE");

  const [save = "", restore = "", inGuest = "", pings = ""] = blocksOf("Fork it");
  parent.write(`${MONITOR}${save}info status\n`);
  await says(parent, /VM status: running/);
  const fork = startVm(restore);
  await waitFor(
    () => {
      fork.write("run 1 ping -c 1 -W 1 10.77.100.1\n");
      return says(fork, /^/).then(() => /GUEST-DONE 1/.test(fork.stdout()));
    },
    { limit: BOOT.limit, what: "the fork's console" },
  );
  expect(fork.stdout()).toMatch(/GUEST-DONE 1 1/);
  await sh(ping);
  fork.write(`run 2 ${inGuest.trim().replaceAll("\n", " && ")}\n`);
  await says(fork, /GUEST-DONE 2 0/);
  await sh(pings);
  expect(await sh("cocoon-net status")).not.toContain("dropped");

  const [detach = "", released, recreate = "", again = ""] = blocksOf("Delete the VMs");
  for (const vm of [parent, fork]) vm.write(QUIT);
  await Promise.all([parent.exited, fork.exited]);
  expect(await sh(detach)).toBe(released);
  const { mac } = JSON.parse(attached) as { mac: string };
  expect(await sh(recreate)).toBe(anyMac(again).replace("MAC", mac));
});
