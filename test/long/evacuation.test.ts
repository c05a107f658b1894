// Host maintenance with real QEMU guests: they migrate away, their host reboots, and they come back. No command of ours runs meanwhile.

import { randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROUTER } from "#test/demo/site.ts";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type Guest, bootGuest } from "#test/vm/guest.ts";

const [DB, WEB] = ["52:54:00:c0:0e:01", "52:54:00:c0:0e:02"];
const PREFIX = "192.168.50.0/24";
/** The broker sees the boot ID in its node's folder, once there is one. */
const BOOT = `id=$COCOON_NET_STATE_DIR/../boot_id
[ ! -e "$id" ] || mount --bind "$id" /proc/sys/kernel/random/boot_id
exec "$@"`;
/** What a kernel forgets in a reboot. */
const FORGET = `ip link delete cni0
ip route flush proto 204
nft flush ruleset
iptables -P FORWARD DROP
ip neighbour flush all
sysctl -qw net.ipv4.ip_forward=0`;

type Vm = { readonly mac: string; readonly ip: string; guest: Guest };

test.each(oneOf(Object.keys(centralServers)))("%s: a host is rebooted", async (kind) => {
  await using undo = new AsyncDisposableStack();
  const command = ["sh", "-ec", BOOT, "boot", COCOON_NET, "daemon"];
  const { nodes, site, folder } = undo.use(
    await localCluster(kind, [["--follow"], ["--follow"]], { command }),
  );
  const [one, two] = [nodes[0]!, nodes[1]!];
  await one.route();
  await two.route();
  await one.cocoonNet("vm", "set", "db", "--mac", DB, "--source", PREFIX);
  const reserved = (await one.cocoonNet("reserve", "--vm", "db")).trim();
  const socket = () => join(folder, randomUUID().slice(0, 8));
  const vms: Vm[] = [];
  for (const mac of [DB, WEB]) {
    const monitor = socket();
    const guest = undo.use(await bootGuest({ ...one, folder, mac, monitor }));
    vms.push({ mac, guest, ip: (await guest.lease()).ip });
  }
  const [db, web] = [vms[0]!, vms[1]!];
  expect(db.ip).toBe(reserved);

  // The guest accepts one connection, so every echo comes over that one.
  await db.guest.exec("nc -l -p 7000 -e cat </dev/null >/dev/null 2>&1 &");
  await waitFor(async () => (await db.guest.exec("netstat -ltn")).includes(":7000"), {
    what: "the guest's server",
  });
  const client = undo.use(site.spawn(["busybox", "nc", db.ip, "7000"]));
  async function echo(word: string): Promise<void> {
    client.write(`${word}\n`);
    await expect.poll(() => client.stdout()).toContain(word);
  }

  async function migrateAll(to: LocalNode): Promise<void> {
    for (const vm of vms) {
      const [incoming, monitor] = [socket(), socket()];
      const guest = undo.use(await bootGuest({ ...to, folder, mac: vm.mac, incoming, monitor }));
      await vm.guest.migrate(incoming);
      await vm.guest[Symbol.asyncDispose]();
      vm.guest = guest;
    }
  }
  const pings = ({ guest }: Vm, target: string) =>
    waitFor(() => guest.exec(`ping -c 1 -W 2 ${target}`).catch(() => undefined), {
      what: `an answer of ${target}`,
    });
  async function expectTraffic(): Promise<void> {
    for (const vm of vms) await pings(vm, ROUTER);
    await pings(web, db.ip);
  }

  await echo("before");
  await migrateAll(two);
  // The host shuts down right after the last migration.
  await one.broker.stop();
  await one.plug("down");
  await one.namespace.exec(["sh", "-ec", FORGET]);
  await expectTraffic();

  await writeFile(join(one.folder, "boot_id"), `${randomUUID()}\n`);
  await one.plug("up");
  await one.broker.start();
  await echo("away");
  await expectTraffic();

  await migrateAll(one);
  await expectTraffic();
  await echo("back");

  for (const { ip, mac } of vms) expect(await one.leaseOf(ip)).toMatchObject({ mac });
  await expect
    .poll(async () => JSON.parse(await one.cocoonNet("vm", "list", "-o", "json")))
    .toMatchObject([{ name: "db", addresses: [reserved], sources: [PREFIX] }]);
  expect(JSON.parse(await two.cocoonNet("vm", "list", "-o", "json"))).toEqual([]);
  await expect.poll(() => two.cocoonNet("nodes")).not.toContain("/32");
});
