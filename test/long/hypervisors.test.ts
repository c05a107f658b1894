// The QEMU and libvirt recipes as printed, with the real programs. The VMs' boot firmware asks by DHCP.

import { readFile, writeFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { leasesAnswer } from "#api/contract.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { joinUplink } from "#test/kit/node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { commandsBySection } from "#test/packaging/guide-page.ts";
import { type ServiceHost, serviceHost } from "#test/packaging/service-host.ts";

const PAGE = await readFile(new URL("../../docs/hypervisors.md", import.meta.url), "utf8");
const INTERFACE = /```xml\n(.*?)```/s.exec(PAGE)![1];
const SECTIONS = await commandsBySection("hypervisors.md");
const NAME = "db-2";
const DOMAIN = `<domain type='qemu'><name>${NAME}</name><memory unit='MiB'>64</memory>
<os><type arch='x86_64'>hvm</type><boot dev='network'/></os><devices>${INTERFACE}</devices></domain>`;
/** The machine has no systemd, and libvirt must leave its control groups alone. */
const PREPARE_LIBVIRT = `mkdir -p /etc/libvirt /var/log/libvirt
id libvirt-qemu || useradd --system --user-group libvirt-qemu
echo 'auth_unix_rw = "none"' >/etc/libvirt/libvirtd.conf
printf '%s\\n' 'user = "root"' 'group = "root"' 'security_driver = "none"' 'cgroup_controllers = []' 'namespaces = []' 'stdio_handler = "file"' >/etc/libvirt/qemu.conf`;

const undo = new AsyncDisposableStack();
let host: ServiceHost;
const sh = (line: string) => host.exec(["sh", "-ec", line]);

beforeAll(async () => {
  const net = undo.use(await namespaces("node", "uplink"));
  await joinUplink(net.node, net.uplink, 1500);
  host = undo.use(await serviceHost(net.node, undo.use(await temporaryFolder()).path));
  await sh("cocoon-net adopt --platform local --subnet 10.94.0.0/24 --manage-iptables");
  const broker = undo.use(host.spawn(["cocoon-net", "daemon"]));
  await waitFor(() => broker.stderr().includes('"msg":"serving"'), { what: "the broker" });
});
afterAll(() => undo.disposeAsync());

const leases = async () => leasesAnswer.parse((await host.ask("GET", "/v1/leases")).body).leases;
const leaseOf = (name: string) =>
  waitFor(async () => (await leases()).find(({ vmID }) => vmID === name), { what: name });
const stateOf = async (ip: string) => (await leases()).find((lease) => lease.ip === ip)?.state;

test("QEMU's VM gets a named lease, which `vm release` ends", async () => {
  const commands = SECTIONS.get("QEMU")!;
  for (const command of commands.slice(0, -1)) await sh(command);
  const vm = undo.use(host.spawn(commands.at(-1)!.split(" ")));
  const { ip } = await leaseOf("db-1");
  await vm.stop();
  await sh("cocoon-net vm release db-1");
  expect(await stateOf(ip)).toBe("cooling");
});

test("libvirt's hook names the VM, keeps its lease over a save, and releases it at the end", async () => {
  await sh(PREPARE_LIBVIRT);
  for (const command of SECTIONS.get("libvirt")!.filter((line) => !line.startsWith("<")))
    await sh(command);
  const daemon = host.spawn(["libvirtd"]);
  undo.use(daemon);
  undo.defer(async () => void (await host.attempt(["virsh", "destroy", NAME])));
  await waitFor(
    async () => {
      if (daemon.exit() !== undefined) throw new Error(`libvirtd ended:\n${daemon.stderr()}`);
      return (await host.attempt(["virsh", "list"])).code === 0;
    },
    { what: "libvirtd" },
  );
  await writeFile(host.path("/run/domain.xml"), DOMAIN);
  await sh(`virsh define /run/domain.xml && virsh start ${NAME}`);
  const { ip, mac } = await leaseOf(NAME);
  expect(await sh(`virsh domiflist ${NAME}`)).toContain(mac);

  await sh(`virsh managedsave ${NAME}`);
  expect(await stateOf(ip)).toBe("leased");
  await sh(`virsh start ${NAME} && virsh destroy ${NAME}`);
  expect(await stateOf(ip)).toBe("cooling");
  expect((await host.ask("GET", "/v1/vms")).body).toEqual({ vms: [] });
});
