// Real boot firmware follows the boot settings.

import { copyFile, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { NODE_IP, ROUTER_IP } from "#test/kit/node.ts";
import { GATEWAY, SUBNET, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const env = {
  COCOON_NET_DHCP_OPTIONS: "17=text:/srv/root",
  COCOON_NET_DHCP_BOOT_SERVER: ROUTER_IP,
  COCOON_NET_DHCP_BOOT_FILE: "boot.ipxe",
};

test("iPXE in QEMU boots the file from the boot server", async () => {
  await using node = await startNode({ env });
  const root = join(node.folder, "tftp");
  await mkdir(root);
  await writeFile(join(root, "boot.ipxe"), "#!ipxe\necho booted ${root-path}\nprompt\n");
  await node.uplink.exec(["ip", "route", "add", SUBNET, "via", NODE_IP]);
  await using _tftp = node.uplink.spawn(
    `dnsmasq -d -C /dev/null -p 0 --enable-tftp --tftp-root=${root}`.split(" "),
  );
  await node.namespace.exec("ip tuntap add boot0 mode tap".split(" "));
  await node.namespace.exec("ip link set boot0 master cni0 up".split(" "));
  await using vm = node.namespace.spawn([
    ..."qemu-system-x86_64 -m 64 -nographic -boot n -device virtio-net-pci,netdev=n".split(" "),
    ..."-netdev tap,id=n,ifname=boot0,script=no,downscript=no".split(" "),
  ]);
  await waitFor(() => vm.stdout().includes("booted /srv/root"), { what: "the boot script" });
  expect(vm.stdout()).toContain(`Next server: ${ROUTER_IP}`);
});

const OVMF = "-m 256 -bios /usr/share/ovmf/OVMF.fd -device virtio-rng-pci";
const skip = (...kinds: string[]) =>
  kinds.map((kind) => `-fw_cfg opt/org.tianocore/${kind}PXESupport,string=n`).join(" ");
const WEB = `http://${GATEWAY}:8080`;

// Without a ROM, OVMF uses its own network stack. It loads iPXE, which must then get its script.
test.for([
  ["UEFI PXE", `${OVMF} ${skip("IPv6")}`, ",romfile=", "sent ROOT/pxe.efi", "efi"],
  ["UEFI HTTP boot", `${OVMF} ${skip("IPv4", "IPv6")}`, ",romfile=", "GET /http.efi", "efi"],
  ["a BIOS with QEMU's iPXE ROM", "-m 64", "", "sent ROOT/boot.ipxe", "pcbios"],
] as const)(
  "%s gets its own file, and iPXE its script",
  async ([, machine, rom, served, platform]) => {
    await using node = await startNode({
      env: {
        COCOON_NET_DHCP_BOOT_FILES_BIOS: "undionly.kpxe",
        COCOON_NET_DHCP_BOOT_FILES_UEFI: "pxe.efi",
        COCOON_NET_DHCP_BOOT_FILES_UEFI_HTTP: `${WEB}/http.efi`,
        COCOON_NET_DHCP_BOOT_FILES_IPXE: "boot.ipxe",
      },
    });
    const root = join(node.folder, "files");
    await mkdir(root);
    await writeFile(join(root, "boot.ipxe"), "#!ipxe\necho booted on ${platform}\nprompt\n");
    for (const name of ["pxe.efi", "http.efi"])
      await copyFile("/usr/lib/ipxe/snponly.efi", join(root, name));
    await using tftp = node.namespace.spawn(
      `dnsmasq -d -C /dev/null -p 0 --enable-tftp --tftp-root=${root}`.split(" "),
    );
    await using web = node.namespace.spawn(`python3 -u -m http.server -d ${root} 8080`.split(" "));
    await node.namespace.exec("ip tuntap add boot0 mode tap".split(" "));
    await node.namespace.exec("ip link set boot0 master cni0 up".split(" "));
    await using vm = node.namespace.spawn(
      [
        `qemu-system-x86_64 -nographic ${machine} -device virtio-net-pci,netdev=n,bootindex=1${rom}`,
        "-netdev tap,id=n,ifname=boot0,script=no,downscript=no",
      ].flatMap((words) => words.split(" ")),
    );
    await waitFor(() => vm.stdout().includes(`booted on ${platform}`), {
      what: "the boot script",
    }).catch((error: unknown) => expect.unreachable(`${String(error)}\n${vm.stdout()}`));
    expect(tftp.stderr() + web.stderr()).toContain(served.replace("ROOT", root));
  },
);
