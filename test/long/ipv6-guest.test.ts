// systemd-networkd in a QEMU guest, with the network file that Cocoon writes: it names DHCP for IPv4 alone.

import { join } from "node:path";
import { expect, test } from "vitest";
import { run } from "#test/kit/process.ts";
import { MTU, poolFile, startNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { bootGuest } from "#test/vm/guest.ts";

const NETWORKD = "/lib/systemd/systemd-networkd";
/** The kernel unpacks one archive after the other. */
const ADD_NETWORKD = `mkdir -p tree/etc/systemd/network tree/run/systemd; cd tree
cp -L --parents ${NETWORKD} $(ldd ${NETWORKD} | grep -o '/[^ ]*') .
printf '[Match]\\nName=eth0\\n[Network]\\nDHCP=ipv4\\n' >etc/systemd/network/eth0.network
echo systemd-network:x:998:998::/:/bin/false >etc/passwd
echo 0123456789abcdef0123456789abcdef >etc/machine-id
find . -mindepth 1 | cpio --quiet -o -H newc | gzip -1 >>../initramfs.gz`;
/** With a read-only /sys, networkd does not wait for udev. */
const START = `kill $(pidof udhcpc); ip address flush dev eth0; ip link set eth0 down; chmod 755 /; mount -o remount,ro /sys; ${NETWORKD} >/tmp/log 2>&1 &`;

test("networkd gets both addresses, DNS, the MTU and the routes", async () => {
  await using node = await startNode({
    pool: { ...poolFile(), manageIptables: true, dnsServers: ["fd00:1::53"] },
  });
  const inNode = (script: string) => node.namespace.exec(["sh", "-ec", script]);
  await run([join(import.meta.dirname, "../vm/initramfs.sh"), join(node.folder, "initramfs.gz")]);
  await run(["sh", "-ec", ADD_NETWORKD], { cwd: node.folder });
  await node.uplink.exec("ip address add fd00:1::1/64 dev router0 nodad".split(" "));
  await inNode("ip address add fd00:1::2/64 dev eth0 nodad");
  await using guest = await bootGuest({ ...node, mac: "52:54:00:00:06:01", memory: 256 });
  const shows = (command: string, pattern: RegExp | string) =>
    waitFor(async () => new RegExp(pattern).test(await guest.exec(`${command}; true`)), {
      what: `${pattern} in ${command}`,
    });
  const { ip } = await guest.lease();
  await guest.exec(START);
  await shows("ip -4 address", `${ip}/`);

  // The prefix comes while the VM runs.
  await node.cocoonNet(
    ..."adopt --platform local --subnet 10.94.0.0/24 --node-name node --ipv6-prefix fd00:94::/64".split(
      " ",
    ),
  );
  const ipv6 = await waitFor(async () => (await node.lease(ip))?.ipv6, { what: "the twin" });
  await shows("ip -6 address", `${ipv6}/128`);
  await shows("cat /run/systemd/netif/links/*", /DNS=.*fd00:1::53/);
  await shows("cat /proc/sys/net/ipv6/conf/eth0/mtu; ip -6 route", `${MTU}`);
  await shows("ip -6 route", "fd00:94::/65 via fe80::1");
  await shows("ping -c1 -W1 fd00:94::a5e:1", "1 packets received");
  expect(await guest.exec("ip -6 route")).not.toContain("default");

  await inNode("ip -6 route add default via fd00:1::1");
  await shows("ping -c1 -W1 fd00:1::1", "1 packets received");
  const metrics = async () => String((await node.broker.ask("GET", "/metrics")).body);
  await waitFor(async () => (await metrics()).includes('type="v6-renew"'), {
    what: "a Renew",
  });
  await shows("ping -c1 -W1 fd00:1::1", "1 packets received");
  await inNode("ip -6 route del default");
  await shows("ip -6 route | grep -c default", /^0$/);
  expect((await node.leases()).map((lease) => lease.ip)).toEqual([ip]);
});
