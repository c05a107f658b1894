// doctor names what cuts off every guest, and its remedies leave the operator's rules in force.

import { writeFile } from "node:fs/promises";
import { beforeAll, expect, test } from "vitest";
import type { Finding } from "#core/problems/finding.ts";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { ROUTER_IP } from "#test/kit/node.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { GATEWAY } from "#test/kit/serving-node.ts";
import { FAR_DNS, type Lab, startLab } from "./cut-off.ts";

const from = "doctor --no-cloud";
let lab: Lab;
let config = "";
beforeAll(async () => {
  const env: Record<string, string> = {};
  lab = await startLab({
    env,
    async prepare(node) {
      config = node.env["COCOON_NET_CONFIG"] = `${node.folder}/config.yaml`;
      await writeFile(config, `dns: [${FAR_DNS}]`);
    },
  });
  return () => lab[Symbol.asyncDispose]();
});

/** `before` runs in doctor's own mount namespace. */
async function faultsOf(check: string, before = "true"): Promise<Finding[]> {
  const script = `${before}; exec ${COCOON_NET} ${from} -o json`;
  const { stdout } = await lab.node.namespace.attempt(["unshare", "--mount", "sh", "-ec", script], {
    env: lab.node.env,
  });
  return JSON.parse(stdout).filter((one: Finding) => one.check === check && one.state !== "ok");
}
const detailsOf = async (...of: Parameters<typeof faultsOf>) =>
  (await faultsOf(...of)).map(({ detail }) => detail);

test("settings with a command: it ends the fault", async () => {
  const { node } = lab;
  expect(await faultsOf("host settings")).toEqual([]);
  await lab.sh("sysctl -qw net.ipv4.conf.eth0.forwarding=0");
  expect(await followRemedy(node, "host settings/sysctl", { from })).toContain("eth0/forwarding=1");
  await lab.sh(
    "sysctl -qw net.ipv4.conf.all.arp_ignore=8; ip link set cni0 type bridge stp_state 1",
  );
  expect(await followRemedy(node, "host settings/sysctl", { from })).toContain("all/arp_ignore=1");
  await followRemedy(node, "host settings/spanning-tree", { from });
  await lab.sh("ip link set cni0 arp off");
  await followRemedy(node, "host settings/no-arp", { from });
  await expect.poll(() => lab.reaches(lab.vm)).toBe(true);
});

test("NOTRACK, a routing rule and a full conntrack table are named, but not a rule for one VM", async () => {
  await lab.sh(
    "iptables -t raw -I PREROUTING -s $IP -j NOTRACK; ip rule add pref 5 from $IP prohibit",
  );
  expect(await faultsOf("host settings")).toEqual([]);
  await lab.sh(
    "iptables -t raw -I PREROUTING -i cni0 -j CT --notrack; ip rule add pref 6 iif cni0 prohibit",
  );
  // The limit belongs to the whole machine, so doctor is shown the limit as the count.
  const full = `cd /proc/sys/net/netfilter; mount --bind nf_conntrack_max nf_conntrack_count`;
  expect(await detailsOf("host settings", full)).toEqual([
    expect.stringContaining("conntrack table is full"),
    expect.stringMatching(/NOTRACK.*-i cni0/),
    expect.stringContaining("6: from all iif cni0 prohibit"),
  ]);
  await lab.sh("iptables -t raw -F; ip rule del pref 5; ip rule del pref 6");
});

test("DNS servers that VMs cannot use are named, and one that works is not", async () => {
  const { node } = lab;
  await using _dns = node.uplink.spawn([
    "dnsmasq",
    "-d",
    "-C",
    "/dev/null",
    "--no-resolv",
    "--local=/invalid/",
  ]);
  await expect.poll(() => node.uplink.exec(["ss", "-lun"])).toContain(":53 ");
  await writeFile(config, `dns: [127.0.0.53, ${GATEWAY}, 192.0.2.53, ${ROUTER_IP}]`);
  process.kill(node.broker.pid(), "SIGHUP");
  await expect
    .poll(() => detailsOf("guest dns"))
    .toEqual([
      expect.stringMatching(/127\.0\.0\.53, but .*the VM itself/),
      expect.stringContaining(`${GATEWAY}, but nothing listens`),
      expect.stringContaining("192.0.2.53, but it does not answer"),
    ]);
  await followRemedy(node, "guest dns", {
    from,
    first: () => writeFile(config, `dns: [${ROUTER_IP}]`),
  });
  await lab.sh("iptables -I FORWARD -p udp --dport 53 -j DROP");
  expect(await detailsOf("guest dns")).toEqual([expect.stringContaining("--dport 53 -j DROP")]);
  await lab.sh("iptables -D FORWARD -p udp --dport 53 -j DROP");
  // status warns while dns differs from pool.json.
  await writeFile(config, `dns: [${FAR_DNS}]`);
  process.kill(node.broker.pid(), "SIGHUP");
});

test("a VM that the operator confines stays confined", async () => {
  const { node, vm, pod } = lab;
  await lab.sh("iptables -I FORWARD -s $IP -j REJECT");
  expect(await faultsOf("other firewalls")).toEqual([]);
  await lab.sh("iptables -I FORWARD -i cni0 -j DROP");
  expect(await faultsOf("other firewalls")).toMatchObject([
    { commands: [], remedy: expect.stringContaining("narrow or delete") },
  ]);
  await lab.sh("iptables -D FORWARD -i cni0 -j DROP; iptables -D FORWARD -s $IP -j REJECT");
  await lab.sh(
    `nft "table inet own { chain c { type filter hook forward priority 5; ct state established accept; iifname eth0 accept; ip saddr $IP drop; reject; }; }"`,
  );
  await followRemedy(node, "other firewalls/accept", { from });
  expect([await lab.reaches(vm), await lab.reaches(pod)]).toEqual([false, true]);
  await lab.sh("nft delete table inet own");
});

test("status names a container that was taken off the bridge, also after a restart", async () => {
  const { node, pod } = lab;
  const named = async () => (await node.status()).problems?.map(({ ip, port }) => [ip, port]);
  await lab.sh("ip link set $PORT nomaster", pod);
  await expect.poll(named).toEqual([[pod.ip, pod.port]]);
  await node.broker.stop();
  await node.broker.start();
  await followRemedy(node, "detached ports/container");
  await expect.poll(() => lab.reaches(pod)).toBe(true);
});

test("ufw's remedy lets VMs get leases", async () => {
  const ufw = `${lab.node.folder}/ufw`;
  const mounts = `mount --bind ${ufw} /etc/ufw; mount --bind ${ufw}/default /etc/default/ufw; mount -t tmpfs ufw /run`;
  const shell = (command: string) =>
    lab.node.namespace.exec(["unshare", "--mount", "sh", "-ec", `${mounts}; ${command}`]);
  await lab.sh(
    `cp -r /etc/ufw ${ufw}; cp -L /usr/share/ufw/*.rules /usr/share/ufw/ufw.conf ${ufw}; sed s/IPV6=yes/IPV6=no/ /etc/default/ufw >${ufw}/default`,
  );
  await shell("ufw --force enable");
  expect(await followRemedy(lab.node, "other firewalls/ufw", { from, shell })).toBe(
    "ufw allow in on cni0 to any port 67 proto udp",
  );
});
