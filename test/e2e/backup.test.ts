// A ledger that is lost while a container and a guest live comes back from a copy that was made while the node served.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { namespaces } from "#test/kit/namespaces.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { bindGuest } from "./dhcp-clients.ts";
import { addPod, addressOf, callNetwork } from "./runtime.ts";

const MAC = "02:00:5e:10:00:09";

test.each([
  ["the ledger", ["ledger"]],
  ["all that tells of leases", ["ledger", "leases.json"]],
])(
  "%s is lost: a container and a guest keep their addresses, and DEL frees (NODE-39)",
  async (_what, lost) => {
    await using node = await startNode();
    await using net = await namespaces("one", "two", "three");
    const copy = join(node.folder, "copy");
    const guest = await node.plugGuest("guest", MAC);
    await using client = await bindGuest("udhcpc", guest, node.folder);
    const guestIp = await client.address();
    const pod = { id: "one", namespace: net.one };
    const podIp = addressOf(await addPod(node, pod));
    const [, , later] = await Promise.all([
      node.cocoonNet("backup", copy),
      addPod(node, { id: "two", namespace: net.two }),
      addPod(node, { id: "three", namespace: net.three }),
    ]);
    expect(await node.cocoonNet("restore", copy, "--dry-run")).toContain(
      "0 reassigned since the backup",
    );
    const refused = await node.tryCocoonNet("restore", copy);
    expect(refused).toMatchObject({ code: 5, stderr: expect.stringContaining("systemctl stop") });

    await node.broker.kill();
    for (const name of lost)
      await rm(join(node.paths.state, name), { recursive: true, force: true });
    await node.cocoonNet("restore", copy);
    await node.broker.start();
    expect(await node.lease(podIp)).toMatchObject({ owner: "container one eth0 (cocoon-net)" });
    expect(await node.lease(guestIp)).toMatchObject({ owner: `guest ${MAC}` });
    // Whoever came while the copy was made is in it or is found in use.
    expect(await node.lease(addressOf(later))).toMatchObject({ state: "leased" });
    expect((await node.status()).ledger.detail).toContain("the backup of 20");
    expect(await node.cocoonNet("fsck")).toContain("nothing differs");
    await client.renew();
    expect(await client.address()).toBe(guestIp);
    expect(await callNetwork(node, "DEL", pod)).toMatchObject({ code: 0 });
    expect(await node.lease(podIp)).toMatchObject({ state: "cooling" });
  },
);

test("holders get their names back where the broker had already begun anew without them", async () => {
  await using node = await startNode();
  await using net = await namespaces("pod", "new");
  const copy = join(node.folder, "copy");
  const guest = await node.plugGuest("guest", MAC);
  await using client = await bindGuest("udhcpc", guest, node.folder);
  const guestIp = await client.address();
  const podIp = addressOf(await addPod(node, { id: "pod", namespace: net.pod }));
  await node.cocoonNet("backup", copy);
  await node.broker.kill();
  for (const name of ["ledger", "leases.json"])
    await rm(join(node.paths.state, name), { recursive: true, force: true });
  await node.broker.start();
  expect(await node.lease(podIp)).toMatchObject({ ownerParts: { kind: "found" } });
  const newIp = addressOf(await addPod(node, { id: "new", namespace: net.new }));
  await node.broker.stop();
  await node.cocoonNet("restore", copy);
  await node.broker.start();
  const owners = (await node.leases()).map(({ ip, owner }) => [ip, owner]);
  expect(Object.fromEntries(owners)).toEqual({
    [guestIp]: `guest ${MAC}`,
    [podIp]: "container pod eth0 (cocoon-net)",
    [newIp]: "container new eth0 (cocoon-net)",
  });
  expect(await node.cocoonNet("fsck")).toContain("nothing differs");
});
