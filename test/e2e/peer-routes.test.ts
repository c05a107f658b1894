// Nodes without a cloud route each other's blocks, with a real etcd and a real Redis.

import { join } from "node:path";
import { expect, test } from "vitest";
import { ROUTER, joinSite, makeNetwork } from "#test/demo/site.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { centralServers, endRecovery } from "#test/kit/central-server.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { addPod, addressOf } from "./runtime.ts";

test.each(oneOf(Object.entries(centralServers)))(
  "%s: pods of two nodes reach each other, and the routes follow the cluster",
  async (_, open) => {
    await using undo = new AsyncDisposableStack();
    const { path } = undo.use(await temporaryFolder());
    const net = undo.use(await namespaces("site", "n1", "n2", "pod1", "pod2"));
    await makeNetwork(net.site);
    const store = undo.use(await open({ namespace: net.site, ip: ROUTER }));
    async function start(index: 1 | 2) {
      const [namespace, folder] = [net[`n${index}`], join(path, `n${index}`)];
      const node = await joinSite({ site: net.site, namespace, folder, index, store: store.url });
      // Half of the range is a network of the hosts.
      await namespace.exec(["ip", "address", "add", `10.94.0.${index}/22`, "dev", "eth0"]);
      await namespace.exec(["iptables", "-P", "FORWARD", "DROP"]);
      if (index === 1)
        await node.cocoonNet(
          "cluster",
          "init",
          "--parent",
          "10.94.0.0/21",
          "--threshold",
          "session=10",
        );
      if (index === 1) await endRecovery(net.site, store);
      await node.cocoonNet("adopt", "--platform", "local", "--manage-iptables");
      const broker = undo.use(await startBroker(node));
      const ip = addressOf(await addPod(node, { id: "pod", namespace: net[`pod${index}`] }));
      expect(ip).toMatch(/^10\.94\.[4-7]\./);
      return { ...node, broker, ip, subnet: ip.replace(/\d+$/, "0/24") };
    }
    const [one, two] = [await start(1), await start(2)];
    const routesOf = async (node: typeof one) =>
      JSON.parse(await node.namespace.exec(["ip", "-j", "route", "show", "proto", "204"]))
        .filter(({ gateway }: { gateway?: string }) => gateway)
        .map(({ dst, gateway }: { dst: string; gateway: string }) => `${dst} via ${gateway}`);
    const routes = () => routesOf(one);
    const toTwo = `${two.subnet} via 192.0.2.12`;
    await expect.poll(routes).toEqual([toTwo]);
    expect(await one.cocoonNet("nodes", "-o", "wide")).toMatch(/^node-2 .* 192\.0\.2\.12\b/m);

    // The second pod answers only the first pod's own address.
    await net.pod2.exec(["iptables", "-A", "INPUT", "!", "-s", one.ip, "-j", "DROP"]);
    const ping = async () => (await net.pod1.attempt(["ping", "-c1", "-W1", two.ip])).code;
    await expect.poll(ping).toBe(0);

    async function traffic() {
      const { stdout } = await one.tryCocoonNet("doctor", "--traffic", "--cluster", "-o", "json");
      return JSON.parse(stdout).find(({ check }: { check: string }) => check === "vm to node-2")
        .result;
    }
    expect(await traffic()).toBe("passes");
    const drop = ["INPUT", "-s", one.subnet, "-j", "DROP"];
    await net.n2.exec(["iptables", "-I", ...drop]);
    expect(await traffic()).toBe("fails");
    await net.n2.exec(["iptables", "-D", ...drop]);

    const { subnet: added } = JSON.parse(await two.cocoonNet("pool", "add", "-o", "json"));
    expect(added).toMatch(/^10\.94\.[4-7]\./);
    const both = [toTwo, `${added} via 192.0.2.12`].toSorted();
    await expect.poll(routes).toEqual(both);

    await net.n1.exec(["ip", "route", "add", added, "via", ROUTER]);
    await expect.poll(routes).toEqual([toTwo]);
    await expect
      .poll(async () => (await one.tryCocoonNet("status")).stdout)
      .toContain(`Packets for ${added} of node-2 may not arrive`);
    await net.n1.exec(["ip", "route", "del", added, "via", ROUTER]);
    await expect.poll(routes).toEqual(both);

    // A reboot while the store is down.
    await store.kill();
    await one.broker.kill();
    await net.n1.exec(["ip", "route", "flush", "proto", "204"]);
    await one.broker.start();
    expect(await routes()).toEqual(both);
    expect(await ping()).toBe(0);
    await store.start();

    const isMember = async () =>
      JSON.parse((await two.tryCocoonNet("status", "-o", "json")).stdout).cluster.member;
    await expect.poll(isMember).toBe(true);
    await one.cocoonNet("cluster", "edit", "--routes", "off");
    await expect.poll(routes).toEqual([]);
    await one.cocoonNet("cluster", "edit", "--routes", "on");
    await expect.poll(routes).toEqual(both);
    await expect.poll(() => routesOf(two)).toEqual([`${one.subnet} via 192.0.2.11`]);

    await two.broker.stop();
    await two.cocoonNet("teardown", "--yes");
    expect(await routesOf(two)).toEqual([]);
    await one.cocoonNet("node", "forget", "node-2", "--confirm-powered-off");
    await expect.poll(routes).toEqual([]);
  },
);
