// The install and getting-started pages, command by command, under the unit's sandbox. test/long repeats this under real systemd.

import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { translates } from "#broker/offline/source-nat.ts";
import { ip } from "#core/address/address.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import type { Running } from "#test/kit/process.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { staticBusybox } from "#test/setup/static-busybox.ts";
import { PLUG_WAITING_VM, askOnce } from "./between-brokers.ts";
import { commandsBySection } from "./guide-page.ts";
import { follow, followNext } from "./install-page.ts";
import { serviceHost } from "./service-host.ts";
import { systemctlOf } from "./systemctl.ts";

async function installedHost() {
  const undo = new AsyncDisposableStack();
  onTestFinished(() => undo.disposeAsync());
  const { path } = undo.use(await temporaryFolder());
  const host = undo.use(await serviceHost(undo.use(await namespaces("node")).node, path));
  const systemctl = undo.use(await systemctlOf(host, `${path}/systemd/notify`));
  const shell = (command: string) => host.attempt(["sh", "-c", command]);
  return {
    host,
    shell,
    systemctl,
    run: (...commands: string[]) => follow(commands, shell, systemctl),
  };
}

/** runc needs the machine's cgroups, which the network namespace's own /sys lacks. */
const mountCgroups = () =>
  [
    ...readFileSync("/proc/mounts", "utf8").matchAll(/^\S+ (\/sys\/fs\/cgroup\S*) (\S+) (\S+)/gm),
  ].map(
    ([, path, type, options]) => `mkdir -p ${path}; mount -t ${type} -o ${options},rw none ${path}`,
  );

test("install.md works with the plugins in a home folder, as on GKE", async () => {
  const { shell, systemctl, run } = await installedHost();
  await run(
    "mkdir /run/up /run/work && mount -t overlay -o lowerdir=/home,upperdir=/run/up,workdir=/run/work home /home",
    "mkdir -p /home/kubernetes/bin",
    `cp "$(ls /usr/lib/cni/bridge /opt/cni/bin/bridge 2>/dev/null | head -n 1)" /home/kubernetes/bin`,
    `echo 'cni-bin-dir: /home/kubernetes/bin' >/etc/cocoon-net/config.yaml && cocoon-net install`,
  );
  await followNext(shell, systemctl);
  expect(await run("ls /etc/cni/net.d")).toMatch(/29-cocoon-net.*30-cocoon-dhcp/s);
});

test("getting-started.md starts a VM, and a container that pings it", async () => {
  const { host, run } = await installedHost();
  // make setup has installed the packages, and systemd would start containerd.
  await using _containerd = host.spawn(["containerd"]);
  await expect.poll(async () => (await host.attempt(["ctr", "version"])).code).toBe(0);
  const commands = [...(await commandsBySection("getting-started.md")).values()].flat();
  // The machine may have the dynamically linked busybox, which the page's `apt install` replaces.
  await run(`mount --bind ${await staticBusybox()} /bin/busybox`, ...mountCgroups());
  const said = await run(...commands.filter((command) => !command.startsWith("apt ")));
  expect(said).toContain("3 packets transmitted, 3 packets received");
  expect(said).toContain("10.77.100.3");
});

test("doctor reports a disabled unit and missing NAT, its remedies help, and only a bad reload fails", async () => {
  const { run, systemctl } = await installedHost();
  const findings = async (): Promise<{ state: string; remedy: string }[]> =>
    JSON.parse(await run("cocoon-net doctor -o json 2>/dev/null")).filter(
      ({ check }: { check: string }) => ["start at boot", "outbound traffic"].includes(check),
    );
  await run(
    "cocoon-net adopt --platform local --subnet 10.77.100.0/24",
    "systemctl start cocoon-net",
  );
  const found = await findings();
  expect(found.map(({ state }) => state)).toEqual(["warning", "warning"]);
  await run(...found.flatMap(({ remedy }) => remedy.split(" && ")));
  expect((await findings()).map(({ state }) => state)).toEqual(["ok", "ok"]);

  await run("systemctl reload cocoon-net");
  await expect.poll(() => systemctl.log()).toContain("reloaded: nothing is new");
  await run("echo 'log-level: loud' >/etc/cocoon-net/config.yaml");
  await expect(run("systemctl reload cocoon-net")).rejects.toThrow("log-level");
  expect(systemctl.log()).not.toContain("restart the broker");
});

test("a VM that asks once between two brokers gets its lease, after a crash and after a restart", async () => {
  const { host, systemctl, run } = await installedHost();
  await run(
    "cocoon-net adopt --platform local --subnet 10.77.100.0/24",
    "systemctl start cocoon-net",
    PLUG_WAITING_VM,
  );
  const unanswered = () => run("nstat -asz UdpIgnoredMulti");
  for (const signal of ["SIGKILL", "SIGTERM"] as const) {
    let vm: Running | undefined;
    await systemctl.restartAround(signal, async () => {
      const before = await unanswered();
      vm = host.spawn(askOnce(300).split(" "));
      await expect.poll(unanswered).not.toBe(before);
    });
    expect((await vm?.exited)?.stderr).toContain("lease of 10.77.100.2 obtained");
  }
  // systemd holds no port that another DHCP server, or an earlier release, would need.
  await systemctl.restartAround("SIGKILL", async () =>
    expect(await run("ss -Hlun 'sport = :67'")).toBe(""),
  );
});

test.each([
  ["-A POSTROUTING -s 10.77.0.0/16 -j SNAT --to-source 192.0.2.1", true],
  ["-A POSTROUTING -o eth0 -j MASQUERADE", true],
  ["\t\tip saddr 10.77.100.0/24 masquerade", true],
  ["-A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE", false],
  ["-A POSTROUTING ! -s 10.77.0.0/16 -j MASQUERADE", false],
  ["-A KUBE-POSTROUTING -j MASQUERADE --random-fully", false],
])("%s counts as NAT for the pool: %s", (rule, counts) => {
  expect(translates(rule, ip("10.77.100.1"))).toBe(counts);
});
