// Real clients receive the operator's routes, options, boot settings, and the host's resolvers.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { ROUTER_IP } from "#test/kit/node.ts";
import { GATEWAY, startNode } from "#test/kit/serving-node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const env = {
  COCOON_NET_DHCP_ROUTES: "10.20.0.0/16,10.30.0.0/16=10.94.0.200,10.40.0.0/16=10.95.0.1",
  COCOON_NET_DHCP_OPTIONS: "17=text:/srv/root,44=ip:10.0.0.7+10.0.0.8",
  COCOON_NET_DHCP_BOOT_SERVER: ROUTER_IP,
  COCOON_NET_DHCP_BOOT_FILE: "boot.ipxe",
};

/** A client's hook that prints what the client received. */
async function printingHook(folder: string): Promise<string> {
  const path = join(folder, "hook");
  await writeFile(path, "#!/bin/sh\nenv\n", { mode: 0o755 });
  return path;
}
const udhcpc = (hook: string, flags = "") =>
  `udhcpc -i eth0 -f -q -n -t 60 -T 1 -s ${hook}${flags}`.split(" ");

test("udhcpc and dhcpcd get routes with a default route, options and boot settings", async () => {
  await using node = await startNode({ env });
  const hook = await printingHook(node.folder);
  const first = await node.plugGuest("first", "02:00:5e:10:00:01");
  expect(
    (await first.namespace.exec(udhcpc(hook, " -O 121 -O 17 -O 44 -O 66"))).split("\n"),
  ).toEqual(
    expect.arrayContaining([
      `staticroutes=0.0.0.0/0 ${GATEWAY} 10.20.0.0/16 ${GATEWAY} 10.30.0.0/16 10.94.0.200`,
      "rootpath=/srv/root",
      "wins=10.0.0.7 10.0.0.8",
      `siaddr=${ROUTER_IP}`,
      `tftp=${ROUTER_IP}`,
      "boot_file=boot.ipxe",
    ]),
  );
  expect(await first.namespace.exec(udhcpc(hook))).not.toMatch(/rootpath|staticroutes/);

  const second = await node.plugGuest("second", "02:00:5e:10:00:02");
  const dhcpcd = `mkdir -p /var/lib/dhcpcd && mount -t tmpfs none /var/lib/dhcpcd && mount -t tmpfs none /run &&
    dhcpcd -4 -1 -B --noipv4ll --nodelay --noarp -o classless_static_routes -f /dev/null -c /bin/true eth0`;
  await second.namespace.exec(["unshare", "-m", "sh", "-c", dhcpcd]);
  const routes = await second.namespace.exec(["ip", "route"]);
  for (const route of [
    `default via ${GATEWAY}`,
    `10.20.0.0/16 via ${GATEWAY}`,
    "10.30.0.0/16 via 10.94.0.200",
  ])
    expect(routes).toContain(route);
  expect((await node.status()).warnings).toEqual([
    expect.stringContaining("VMs get no route to 10.40.0.0/16"),
    expect.stringContaining("packets for the router 10.94.0.200 reach no VM"),
  ]);
});

test("dns: host follows the resolvers behind systemd-resolved, and warns while there are none", async () => {
  await using files = await temporaryFolder();
  const stub = join(files.path, "stub");
  await writeFile(stub, "nameserver 127.0.0.53\n");
  const mounts = `mount --bind ${stub} /etc/resolv.conf && mount -t tmpfs none /run && mkdir -p /run/systemd/resolve &&
    mount --bind ${files.path} /run/systemd/resolve && exec "$@"`;
  await using node = await startNode({
    adopt: ["--dns", "host,10.0.0.9"],
    command: ["unshare", "-m", "sh", "-c", mounts, "sh", COCOON_NET, "daemon"],
  });
  expect((await node.status()).warnings).toEqual([
    expect.stringContaining("no DNS server of the host"),
  ]);
  await writeFile(join(files.path, "resolv.conf"), "nameserver 10.0.0.2\nnameserver 10.0.0.3\n");
  await waitFor(async () => (await node.status()).warnings.length === 0, { what: "the resolvers" });
  const guest = await node.plugGuest("guest", "02:00:5e:10:00:01");
  expect(await guest.namespace.exec(udhcpc(await printingHook(node.folder)))).toContain(
    "dns=10.0.0.2 10.0.0.3 10.0.0.9\n",
  );
});
