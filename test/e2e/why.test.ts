// `why` on a real broker, for VMs that have no lease and for taps that are gone.

import { beforeAll, expect, test } from "vitest";
import { client } from "#test/kit/client-packet.ts";
import { type ServingNode, startNode } from "#test/kit/serving-node.ts";

let node: ServingNode;
beforeAll(async () => {
  node = await startNode();
  return () => node[Symbol.asyncDispose]();
});

test("why explains a VM that is only offered an address, is dropped, is silent or is reserved", async () => {
  const why = async (subject: string) => {
    const { stdout, stderr } = await node.tryCocoonNet("why", subject);
    return stdout + stderr;
  };
  await node.cocoonNet("leases", "--label", `${await node.vms.boot(client(1))}=db-0`);
  const [offered, dropped] = [client(101), client(102)];
  node.vms.plug(offered, "tap-offered");
  const { ip, serverId = "" } = await node.vms.ask({ type: "discover", mac: offered });
  await node.vms.send({ type: "discover", mac: dropped, serverId });
  await node.namespace.exec(["ip", "tuntap", "add", "tap-loose", "mode", "tap"]);
  const reserved = (await node.cocoonNet("reserve", "--vm", "mail-1")).trim();
  expect(await why("tap-offered")).toContain(`${ip} was offered to ${offered}`);
  expect(await why(dropped)).toContain("its DISCOVER names a server");
  expect(await why("tap-loose")).toContain("tap-loose is not a port of cni0");
  expect(await why("mail-1")).toContain(`${reserved} is reserved for mail-1`);
  expect(await why("db")).toContain("similar holders: db-0");
  for (const mac of [offered, dropped]) await node.vms.boot(mac);
  expect((await node.status()).problems).toEqual([]);
});

test("the history keeps the port of a VM whose tap went before its lease", async () => {
  const mac = client(103);
  node.vms.plug(mac, "tap-gone");
  const ip = await node.vms.boot(mac);
  const at = new Date(((await node.lease(ip))?.since ?? 0) + 1).toISOString();
  node.vms.unplug(mac);
  await expect.poll(async () => (await node.lease(ip))?.port).toBeUndefined();
  await node.cocoonNet("leases", "--forget", ip, "--force");
  expect(await node.cocoonNet("why", "tap-gone", "--at", at)).toContain(`had ${ip}`);
});
