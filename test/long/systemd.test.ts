// The README's and the install page's commands as printed, on Debian 13 under a real systemd: from install to removal.
// Downloading and compiling happen in the machine's root before it boots, because the machine is emulated and offline.

import { appendFileSync, mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { PRIVATE_FOLDER, buildDeb } from "#packaging/deb.ts";
import { packageVersion } from "#packaging/package.ts";
import { layOutFolder, put } from "#packaging/tree.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { machineNetwork } from "#test/kit/machine-network.ts";
import { run } from "#test/kit/process.ts";
import { isWholeSweep } from "#test/kit/sweep.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { copyNetworkFiles, enterRoot } from "#test/packaging/bare-root.ts";
import { PLUG_WAITING_VM, askOnce } from "#test/packaging/between-brokers.ts";
import { commandsOf } from "#test/packaging/install-page.ts";
import {
  GUEST_WIRE,
  LIMIT_MS,
  OUTSIDE,
  bootMachine,
  copyDebianRoot,
} from "#test/packaging/systemd-machine.ts";
import { bootGuest } from "#test/vm/guest.ts";

const CHECKOUT = resolve(import.meta.dirname, "../..");
/** Where the user has the release to install, and the one to upgrade to. */
const [FIRST, NEXT] = ["/root/first", "/root/next"];
const MARK = "# the next release";
const MAC = "52:54:00:00:13:01";
const isPreparation = (command: string) => /^(make |apt (?!install \.\/))/.test(command);

const PING = `busybox ping -c1 -w60 ${OUTSIDE}`;
const container = (script: string) =>
  `ctr run --rm --cni --rootfs /srv/rootfs box /bin/busybox sh -ec 'busybox ip -4 address show eth0; ${script}'`;
/** As Cocoon attaches a VM: a port from the guests' network, redirected to the VM's card, which is behind eth1. */
const ATTACH_VM = `ip netns add vm; ip link set eth1 netns vm; ip -n vm link set eth1 promisc on up
conf=$(tr -d ' \\n' </etc/cni/net.d/30-cocoon-dhcp.conflist | sed 's/"plugins":\\[{//; s/}\\]//')
echo "$conf" | CNI_COMMAND=ADD CNI_CONTAINERID=vm CNI_NETNS=/run/netns/vm CNI_IFNAME=eth0 CNI_PATH=/usr/lib/cni CNI_ARGS=MAC=${MAC} /usr/lib/cni/bridge
for from in 0 1; do
  tc -n vm qdisc add dev eth$from ingress
  tc -n vm filter add dev eth$from ingress u32 match u32 0 0 action mirred egress redirect dev eth$((1 - from))
done`;
/**
 * Calls ADD once a second while `script` runs. The conf allows a longer wait than the default, because an emulated broker
 * starts some thirty times slower than a real one.
 */
const duringAdds = (script: string) => `touch /run/adding; ip netns add pods-$$
(n=0; while [ -e /run/adding ]; do
  n=$((n + 1))
  echo '{"cniVersion":"1.0.0","name":"cocoon-net","type":"bridge","ipam":{"type":"cocoon-ipam","waitSeconds":120}}' |
    CNI_COMMAND=ADD CNI_CONTAINERID=pod-$$-$n CNI_NETNS=/run/netns/pods-$$ CNI_IFNAME=eth0 CNI_PATH=/usr/lib/cni /usr/lib/cni/cocoon-ipam
  sleep 1
done) &
sleep 2; ${script}; sleep 2; rm /run/adding; wait $!`;

const ways = {
  "From the .deb": {
    async download(root: string) {
      for (const folder of [FIRST, NEXT]) {
        await using work = await temporaryFolder();
        layOutFolder(join(work.path, PRIVATE_FOLDER));
        if (folder === NEXT)
          appendFileSync(join(work.path, PRIVATE_FOLDER, "cocoon-net-serve.service"), MARK);
        mkdirSync(join(root, folder));
        const file = join(root, folder, `cocoon-net_${packageVersion()}_amd64.deb`);
        buildDeb(work.path, file, packageVersion() + (folder === NEXT ? ".1" : ""), 1);
      }
    },
    prepareUpgrade: "true",
    removal: async () => ["apt remove cocoon-net"],
  },
  "From a clone": {
    download: (root: string) =>
      run(["git", "clone", "--quiet", "--depth=1", `file://${CHECKOUT}`, join(root, FIRST)]),
    prepareUpgrade: `cp -al ${FIRST} ${NEXT}; sed -i '$a${MARK}' ${NEXT}/packaging/cocoon-net-serve.service`,
    removal: () => commandsOf("Remove"),
  },
};

async function prepareRoot(root: string, way: keyof typeof ways) {
  await copyDebianRoot(root);
  await ways[way].download(root);
  copyNetworkFiles(root);
  put(join(root, "etc/apt/apt.conf.d/yes"), 'APT::Get::Assume-Yes "true";\n', 0o644);
  const script = [
    `cd ${FIRST}`,
    ...(await commandsOf(way)).filter(isPreparation),
    ways[way].prepareUpgrade,
    "apt-get distclean",
    "mkdir -p /srv/rootfs/bin /opt/cni; cp /bin/busybox /srv/rootfs/bin",
    // ctr ignores the plugin folder in containerd's configuration.
    "ln -s /usr/lib/cni /opt/cni/bin",
  ];
  await enterRoot(root, machineNetwork).run(["sh", "-ec", script.join("\n")], { limit: LIMIT_MS });
}

test("the README has the install page's commands", async () => {
  expect(await commandsOf("Install", "../README.md")).toEqual([
    ...(await commandsOf("From a clone")),
    ...(await commandsOf("Set up the node")),
  ]);
});

const TRIED: (keyof typeof ways)[] = isWholeSweep()
  ? ["From the .deb", "From a clone"]
  : ["From the .deb"];

test.each(TRIED)("%s", async (way) => {
  await using folder = await temporaryFolder();
  await using net = await namespaces("lab");
  const root = join(folder.path, "root");
  await prepareRoot(root, way);
  await using machine = await bootMachine(root, net.lab);
  const sh = (script: string) =>
    machine.sh(script).catch(async (error: unknown) => {
      // The disk is deleted with the test, so print the journal now.
      await machine.sh("journalctl -q -n 30 -u cocoon-net");
      throw error;
    });
  const section = async (heading: string) =>
    (await commandsOf(heading)).filter((command) => !isPreparation(command)).join("; ");
  const install = async (from: string) =>
    sh(`cd ${from}; ${await section(way)}; cd /; rm -r ${from}`);
  const booted = () => sh("systemctl is-system-running --wait || systemctl --failed");
  const expectWorkingNode = async () => {
    expect(await sh(container(PING))).toContain("inet 10.77.100.");
    await sh(ATTACH_VM);
    await using guest = await bootGuest({
      namespace: net.lab,
      bridge: GUEST_WIRE,
      mac: MAC,
      folder: folder.path,
    });
    const { ip } = await guest.lease();
    await guest.exec(PING);
    return ip;
  };
  const expectAddsDuring = async (script: string) => {
    const addresses = (await sh(duringAdds(script))).match(/[\d.]+\/24/g) ?? [];
    expect(addresses.length).toBeGreaterThan(2);
    expect(new Set(addresses).size).toBe(addresses.length);
  };

  await booted();
  await install(FIRST);
  expect.soft(await sh(await section("Set up the node"))).not.toMatch(/^(warning|problem)/m);
  const guestAddress = await expectWorkingNode();

  await sh(await section("Change settings"));
  expect.soft(await sh("sleep 3; journalctl -q -u cocoon-net -p warning")).toBe("");
  await sh("echo 'log-level: loud' >/etc/cocoon-net/config.yaml");
  await expect(sh(await section("Change settings"))).rejects.toThrow("exit code 1");
  await sh("rm /etc/cocoon-net/config.yaml; systemctl is-active cocoon-net");
  await sh(PLUG_WAITING_VM);
  // The VM's only DISCOVER comes while no broker runs. systemd has kept the socket that collects it.
  await expectAddsDuring(
    `systemctl kill --kill-whom=main --signal=KILL cocoon-net; ${askOnce(300)}; systemctl start cocoon-net`,
  );
  await sh("ip netns del waiting; test $(systemctl show -P NFileDescriptorStore cocoon-net) = 1");

  await sh("cocoon-net install --serve");
  await install(NEXT);
  expect(await sh("tail -n 1 /etc/systemd/system/cocoon-net-serve.service")).toContain(MARK);
  await expectAddsDuring(await section("Upgrade"));

  machine.reboot();
  await booted();
  // On a busy host the first start may time out, and systemd tries again.
  await sh("timeout 600 sh -c 'until systemctl -q is-active cocoon-net; do sleep 5; done'");
  expect(await expectWorkingNode()).toBe(guestAddress);

  const plugin = {
    type: "bridge",
    bridge: "other0",
    ipam: { type: "host-local", subnet: "10.89.0.0/24" },
  };
  await sh(
    `echo '${JSON.stringify({ cniVersion: "1.0.0", name: "other", plugins: [plugin] })}' >/etc/cni/net.d/90-other.conflist`,
  );
  await sh("systemctl enable --now cocoon-net-serve");
  expect(await sh((await ways[way].removal()).join("; "))).toContain("/var/lib/cocoon/net");
  expect(await sh(container("true"))).toContain("inet 10.89.0.");
  expect(
    await sh(
      "find /usr/local /usr/lib/c* /etc/systemd -path '*cocoon*' ! -type d; systemctl -q list-units 'cocoon*'",
    ),
  ).toBe("");
  expect(await sh("cat /var/lib/cocoon/net/leases.json")).toContain(MAC);
});
