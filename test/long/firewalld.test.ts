// doctor's remedy for real firewalld gives VMs leases and a way out, and opens no other port of the node.

import { expect, test } from "vitest";
import { startLab } from "#test/e2e/cut-off.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { followRemedy } from "#test/kit/remedies.ts";
import { GATEWAY } from "#test/kit/serving-node.ts";

test("the remedy for firewalld opens only what VMs need", async () => {
  await using lab = await startLab();
  const { node, vm } = lab;
  const bus = `unix:path=${node.folder}/bus`;
  const withBus = (command: string) => [
    "sh",
    "-ec",
    `export DBUS_SYSTEM_BUS_ADDRESS=${bus}; ${command}`,
  ];
  const shell = (command: string) => node.namespace.exec(withBus(command));
  await shell(`cp -r /etc/firewalld ${node.folder}/firewalld`);
  await using _bus = node.namespace.spawn([
    "dbus-daemon",
    "--session",
    "--nofork",
    `--address=${bus}`,
  ]);
  await expect.poll(() => shell(`ls ${node.folder}`)).toMatch(/^bus$/m);
  const start = `mount -t tmpfs run /run; exec firewalld --nofork --nopid --log-target console --system-config ${node.folder}/firewalld`;
  await using _firewalld = node.namespace.spawn(["unshare", "--mount", ...withBus(start)]);
  await expect.poll(() => shell("firewall-cmd --state").catch(String)).toBe("running\n");
  const listen =
    "net.createServer((s) => s.on('error', () => {})).listen(9000, () => console.log('up'))";
  await using server = node.namespace.spawn([process.execPath, "-e", listen]);
  await expect.poll(() => server.stdout()).toContain("up");
  expect(await lab.reaches(vm)).toBe(false);

  // firewalld empties the iptables tables at each reload, and the broker writes its rules again.
  await followRemedy(node, "other firewalls/firewalld", {
    from: "doctor --no-cloud",
    shell,
    mayRemove: /COCOON|CNI/,
  });
  await expect.poll(() => lab.reaches(vm)).toBe(true);
  await node.vms.boot(mac(7));
  expect((await node.status()).warnings.join()).not.toContain("keeps changing");
  const { faults } = await lab.trace("db", "--to", `${GATEWAY}:9000`);
  expect(faults).toMatchObject([
    { detail: expect.stringMatching(/table inet firewalld, .*reject/) },
  ]);
});
