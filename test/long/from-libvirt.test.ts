// docs/from-libvirt.md as printed, with real libvirt, its dnsmasq and running Linux VMs.

import { readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { leasesAnswer } from "#api/contract.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { joinUplink } from "#test/kit/node.ts";
import { run } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { commandsOf } from "#test/packaging/install-page.ts";
import { serviceHost } from "#test/packaging/service-host.ts";
import { PREPARE_LIBVIRT } from "./prepare-libvirt.ts";

const KERNEL = resolve(import.meta.dirname, "../../.setup/kernel/vmlinuz");
const MACS = { db: "52:54:00:49:00:01", web: "52:54:00:49:00:02" };
const STATIC = "192.168.122.5";
const NETWORK = `<network><name>default</name><forward mode='nat'/><bridge name='virbr0' stp='off'/>
<ip address='192.168.122.1' netmask='255.255.255.0'><dhcp><range start='192.168.122.100' end='192.168.122.254'/>
<host mac='${MACS.db}' name='db.lab.example' ip='${STATIC}'/></dhcp></ip></network>`;

const domain = (name: string, mac: string, initramfs: string) =>
  `<domain type='qemu'><name>${name}</name><memory unit='MiB'>160</memory>
<os><type arch='x86_64'>hvm</type><kernel>${KERNEL}</kernel><initrd>${initramfs}</initrd>
<cmdline>console=ttyS0 quiet no_timer_check rdinit=/init</cmdline></os><devices>
<serial type='file'><source path='/run/${name}.console'/></serial>
<interface type='network'><source network='default'/><mac address='${mac}'/><model type='virtio'/><rom enabled='no'/></interface>
</devices></domain>`;

test("running VMs keep their addresses, and get them again after a restart", async () => {
  await using undo = new AsyncDisposableStack();
  const net = undo.use(await namespaces("node", "uplink"));
  await joinUplink(net.node, net.uplink, 1500);
  const folder = undo.use(await temporaryFolder()).path;
  const initramfs = join(folder, "initramfs.gz");
  await run([resolve(import.meta.dirname, "../vm/initramfs.sh"), initramfs]);
  const host = undo.use(await serviceHost(net.node, folder));
  const sh = (line: string) => host.exec(["sh", "-ec", `cd /run\n${line}`]);
  const succeeds = (line: string) =>
    waitFor(async () => (await host.attempt(["sh", "-ec", line])).code === 0, { what: line });
  const leaseOf = (name: string) =>
    waitFor(
      async () =>
        /GUEST-LEASE ([\d.]+)/.exec(await readFile(host.path(`/run/${name}.console`), "utf8"))?.[1],
      { what: `the lease of ${name}` },
    );

  await sh(PREPARE_LIBVIRT);
  const libvirtd = undo.use(host.spawn(["libvirtd"]));
  await succeeds("virsh list");
  await writeFile(host.path("/run/network.xml"), NETWORK);
  undo.defer(async () => void (await host.attempt("virsh net-destroy default".split(" "))));
  await sh("virsh net-define network.xml && virsh net-start default");
  for (const [name, mac] of Object.entries(MACS)) {
    await writeFile(host.path("/run/domain.xml"), domain(name, mac, initramfs));
    undo.defer(async () => void (await host.attempt(["virsh", "destroy", name])));
    await sh(`virsh define domain.xml && virsh start ${name}`);
  }
  const addresses = [await leaseOf("db"), await leaseOf("web")];
  expect(addresses[0]).toBe(STATIC);
  for (const ip of addresses) await succeeds(`ping -c1 -W1 ${ip}`);
  const gatewayMac = await sh("cat /sys/class/net/virbr0/address");

  const page = await readFile(resolve(import.meta.dirname, "../../docs/from-libvirt.md"), "utf8");
  const script = Array.from(page.matchAll(/^```sh\n(.*?)^```/gms), ([, block]) => block).join("");
  const [before = "", after = ""] = script.split(/^systemctl .*$/m);
  await sh(before);
  const broker = undo.use(host.spawn(["cocoon-net", "daemon"]));
  await waitFor(() => broker.stderr().includes('"msg":"serving"'), { what: "the broker" });
  await sh(after);
  // The last step also passes for a network without static hosts.
  await sh(`sed -i '/<host /d' default.xml\n${after}`);
  expect(await sh("cat /sys/class/net/cni0/address")).toBe(gatewayMac);
  for (const ip of addresses) await succeeds(`ping -c1 -W1 ${ip}`);
  const { leases } = leasesAnswer.parse((await host.ask("GET", "/v1/leases")).body);
  expect(Object.fromEntries(leases.map(({ ip, mac }) => [mac, ip]))).toEqual({
    [MACS.db]: addresses[0],
    [MACS.web]: addresses[1],
  });

  const hook = await commandsOf("libvirt", "hypervisors.md");
  await sh(hook.find((command) => command.includes("/etc/libvirt/hooks"))!);
  await libvirtd[Symbol.asyncDispose]();
  undo.use(host.spawn(["libvirtd"]));
  for (const name of Object.keys(MACS)) await succeeds(`cocoon-net vm list | grep '^${name} '`);
  for (const ip of addresses) await succeeds(`ping -c1 -W1 ${ip}`);

  await sh("virsh destroy db && rm db.console && virsh start db");
  expect(await leaseOf("db")).toBe(STATIC);
  await succeeds(`ping -c1 -W1 ${STATIC}`);
});
