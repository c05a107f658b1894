// Debian 13 with a real systemd under QEMU, driven through a serial port. Its network cards end in a namespace of the test.

import { globSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { put } from "#packaging/tree.ts";
import type { NetworkNamespace } from "#test/kit/namespaces.ts";
import { run } from "#test/kit/process.ts";
import { waitFor } from "#test/kit/wait-for.ts";

export const LIMIT_MS = 1_800_000;
/** The machine's gateway. It has no route to the pool, so it answers guests only through NAT. */
export const OUTSIDE = "192.0.2.1";
/** A bridge in the test's namespace that leads to the machine's eth1. */
export const GUEST_WIRE = "wire";

/** The DNS server of the machine's network. It knows no name. */
const RESOLVER =
  "dnsmasq --keep-in-foreground --conf-file=/dev/null --pid-file= --user=root --no-resolv --no-hosts --address=/#/";

const AGENT = `#!/bin/sh
modprobe virtio_net
ip address add 192.0.2.2/24 dev eth0; ip link set eth0 up; ip route add default via ${OUTSIDE}
stty raw -echo
systemd-notify --ready
echo UP
while read -r number script; do
  sh -ec "$(echo "$script" | base64 -d)" </dev/null >/run/said.$number 2>&1
  echo "DONE $number $? $(base64 -w0 /run/said.$number)."
done`;
const AGENT_UNIT = `[Unit]
Before=network-online.target
[Service]
Type=notify
NotifyAccess=all
ExecStart=/bin/sh -c 'exec /agent <>/dev/ttyS1 >&0'
KillSignal=SIGKILL`;
const KERNEL_FLAGS =
  "root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet no_timer_check mitigations=off systemd.getty_auto=no systemd.firstboot=no systemd.wants=agent.service systemd.mask=timers.target";

/** Copies the cached root file system to `root`. */
export async function copyDebianRoot(root: string): Promise<void> {
  const cached = await run([resolve(import.meta.dirname, "../setup/debian-root.sh")], {
    limit: LIMIT_MS,
  });
  await run(["cp", "-a", cached.trim(), root], { limit: LIMIT_MS });
  put(join(root, "agent"), AGENT, 0o755);
  put(join(root, "etc/systemd/system/agent.service"), AGENT_UNIT, 0o644);
  put(join(root, "usr/sbin/policy-rc.d"), "#!/bin/sh\nexit 101\n", 0o755);
}

export async function bootMachine(root: string, lab: NetworkNamespace) {
  const disk = `${root}.img`;
  rmSync(join(root, "etc/resolv.conf"), { force: true });
  put(join(root, "etc/resolv.conf"), `nameserver ${OUTSIDE}\n`, 0o644);
  await run(["mkfs.ext4", "-q", "-E", "lazy_itable_init=0", "-d", root, disk, "5G"], {
    limit: LIMIT_MS,
  });
  await lab.exec(["ip", "-batch", "-"], {
    input: `tuntap add card0 mode tap\naddress add ${OUTSIDE}/24 dev card0\nlink set card0 up
link add ${GUEST_WIRE} up type bridge\ntuntap add card1 mode tap\nlink set card1 master ${GUEST_WIRE} up\n`,
  });
  const resolver = lab.spawn(RESOLVER.split(" "));
  const options = [
    `qemu-system-x86_64 -accel tcg -m 2048 -display none -nodefaults -serial file:${root}.console -serial stdio`,
    `-drive if=none,id=disk,format=raw,cache=unsafe,file=${disk} -device nvme,drive=disk,serial=1`,
    ...["card0", "card1"].map(
      (id) =>
        `-netdev tap,id=${id},ifname=${id},script=no,downscript=no -device virtio-net-pci,netdev=${id},romfile=`,
    ),
    `-kernel ${globSync(join(root, "boot/vmlinuz-*"))[0]}`,
  ];
  const qemu = lab.spawn([...options.join(" ").split(" "), "-append", KERNEL_FLAGS]);
  const until = (pattern: RegExp, what: string) =>
    waitFor(
      () => {
        if (qemu.exit() !== undefined) throw new Error(`QEMU ended: ${qemu.stderr()}`);
        return pattern.exec(qemu.stdout()) ?? undefined;
      },
      { what, limit: LIMIT_MS },
    );
  let asked = 0;
  let boots = 1;
  const send = (script: string) =>
    qemu.write(`${(asked += 1)} ${Buffer.from(script).toString("base64")}\n`);
  return {
    /** Runs a script as root and returns its output; throws unless it succeeds. */
    async sh(script: string) {
      await until(new RegExp(`(UP\\n[^]*){${boots}}`), "the boot");
      send(script);
      const [, code, output = ""] = await until(
        new RegExp(`DONE ${asked} (\\d+) (\\S*)\\.`),
        script,
      );
      const said = Buffer.from(output, "base64").toString();
      console.log(`# ${script}\n${said}`);
      if (code !== "0") throw new Error(`${script}: exit code ${code}\n${said}`);
      return said;
    },
    reboot() {
      boots += 1;
      send("systemctl reboot");
    },
    async [Symbol.asyncDispose]() {
      await qemu[Symbol.asyncDispose]();
      await resolver[Symbol.asyncDispose]();
    },
  };
}
