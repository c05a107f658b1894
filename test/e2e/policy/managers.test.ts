// Policies of VMs that `vm attach` or Cocoon ties to their ports.

import { mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { macOf, sh } from "#test/e2e/linux-vm.ts";
import { addPod, addressOf } from "#test/e2e/runtime.ts";
import { startCocoonDaemon } from "#test/kit/cocoon-daemon.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { GATEWAY } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { PRIVATE, WEB, openSite } from "./site.ts";
import { type End, probe } from "./wire.ts";

const reach = (vm: End) =>
  Promise.all([probe(vm, "tcp", WEB, 443), probe(vm, "tcp", PRIVATE, 443)]);

test("an attached VM has its policy when the call returns, and leaves nothing behind", async () => {
  await using site = await openSite();
  await using net = await namespaces("vm");
  const { node } = site;
  const vm = { namespace: net.vm };
  await sh(
    node,
    `ip link add job0 type veth peer name eth0 address ${macOf(1)} netns ${net.vm.name}`,
  );
  const attach = (body: object) =>
    node.broker.ask("PUT", "/v1/vms/job/ports/job0", { mac: macOf(1), ...body });
  expect((await attach({ policy: "none" })).status).toBe(400);
  expect([await node.leases(), await sh(node, "ip link show master cni0")]).toEqual([[], ""]);

  const words = `vm attach job --port job0 --mac ${macOf(1)} --policy public -o json`;
  const { ip, policy } = JSON.parse(await node.cocoonNet(...words.split(" ")));
  expect(policy).toBe("public");
  await node.broker.kill();
  await sh(
    vm,
    `ip link set eth0 up; ip address add ${ip}/24 dev eth0; ip route add default via ${GATEWAY}`,
  );
  expect(await reach(vm)).toEqual(["answered", "refused"]);
  await node.broker.start();
  expect((await attach({})).body).toMatchObject({ ip, policy: "public" });
  expect(await node.cocoonNet("why", "job")).toMatch(/policy +public/);
  await attach({ policy: "closed" });
  expect(await reach(vm)).toEqual(["refused", "refused"]);
  await attach({ policy: "" });
  expect(await reach(vm)).toEqual(["answered", "answered"]);
  await attach({ policy: "closed" });

  await node.broker.ask("DELETE", "/v1/vms/job/ports");
  expect((await node.broker.ask("GET", "/v1/vms")).body).toEqual({ vms: [] });
  const tables = "nft list table inet cocoon-net-policy; nft list table bridge cocoon-net-policy";
  expect(await sh(node, tables)).not.toContain("elements");
});

test("a Cocoon VM with an address from CNI is closed until Cocoon names it", async () => {
  await using site = await openSite({ config: { policies: { web: { out: [WEB] } } } });
  const { node } = site;
  await using cocoon = await startCocoonDaemon(site.cocoonSocket);
  await using net = await namespaces("web", "other");
  await mkdir(join(node.folder, "netns"));
  async function start(id: string, real: typeof net.web) {
    const namespace = { ...real, path: join(node.folder, "netns", `cocoon-${id}`) };
    await symlink(real.path, namespace.path);
    return { namespace: real, ip: addressOf(await addPod(node, { id, namespace })) };
  }
  const pod = await site.addPod();
  const { body } = await node.broker.ask("PUT", "/v1/vms/web-1", { policy: "web" });
  expect(body).toMatchObject({ warnings: [expect.stringContaining("no VM has the trusted name")] });
  const [web, other] = [await start("WEB", net.web), await start("OTHER", net.other)];
  expect([await reach(web), await reach(other)].flat()).toEqual(Array(4).fill("refused"));

  cocoon.add("WEB", "web-1");
  cocoon.add("OTHER", "other-1");
  for (const { ip } of [web, other])
    await waitFor(async () => (await node.lease(ip))?.vmID, { what: "its name" });
  expect([await reach(web), await reach(other)]).toEqual([
    ["answered", "refused"],
    ["answered", "answered"],
  ]);
  expect([await probe(web, "tcp", pod.ip, 80), await probe(other, "tcp", pod.ip, 80)]).toEqual([
    "refused",
    "answered",
  ]);
});
