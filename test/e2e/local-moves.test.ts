// Without a cloud, an address moves between nodes through /32 routes.

import { expect, test } from "vitest";
import { dhcpClient } from "#test/demo/tenant.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { asCocoonVm, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { addPod, addressOf } from "./runtime.ts";

const MAC = "52:54:00:c0:01:01";
const VM_ID = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";

test.each(oneOf(Object.keys(centralServers)))(
  "%s: move takes a VM's address along",
  async (kind) => {
    await using undo = new AsyncDisposableStack();
    const { nodes, site } = undo.use(await localCluster(kind, [[], [], []]));
    const [one, two, three] = [nodes[0]!, nodes[1]!, nodes[2]!];
    const net = undo.use(await namespaces("pod", "before", "after"));
    const pod = addressOf(await addPod(one, { id: "pod", namespace: net.pod }));
    const third = undo.use(await dhcpClient({ ...three, mac: "52:54:00:c0:03:03" }));
    const first = await dhcpClient({ ...one, mac: MAC });
    const ip = await first.address();
    await first[Symbol.asyncDispose]();

    await three.cocoonNet("move", ip, "--to", "node-2");
    expect(await one.leaseOf(ip)).toBeUndefined();
    const moved = await dhcpClient({ ...two, mac: MAC });
    expect(await moved.address()).toBe(ip);
    await third.ping(ip);
    await moved.ping(pod);
    await moved[Symbol.asyncDispose]();
    expect([await one.via(ip), await three.via(ip)]).toEqual(["192.0.2.12", "192.0.2.12"]);

    // It moves on. The network's router still sends it to the node of its block.
    await three.cocoonNet("move", ip, "--to", "node-3");
    const further = undo.use(await dhcpClient({ ...three, mac: MAC }));
    expect(await further.address()).toBe(ip);
    await site.exec(["ip", "route", "add", ip.replace(/\d+$/, "0/24"), "via", "192.0.2.11"]);
    await expect.poll(async () => (await site.attempt(["ping", "-c1", "-W1", ip])).code).toBe(0);
    expect((await three.tryCocoonNet("move", pod, "--to", "node-2")).stderr).toContain(
      "a pod has it",
    );

    // A VM that is attached by CNI, with an address of an added block.
    const { subnet } = JSON.parse(await one.cocoonNet("pool", "add", "-o", "json"));
    const fixed = subnet.replace("0/24", "9");
    const attach = async (node: typeof one, namespace: typeof net.pod, ips?: string[]) => {
      const vm = { id: VM_ID, namespace: await asCocoonVm(node, namespace, VM_ID) };
      return addressOf(await addPod(node, { ...vm, runtimeConfig: { ips } }));
    };
    expect(await attach(one, net.before, [fixed])).toBe(fixed);
    await expect.poll(() => two.cocoonNet("leases", "--cluster")).toContain(`${fixed} `);
    await two.cocoonNet("move", VM_ID, "--to", "node-2");
    expect(await attach(two, net.after)).toBe(fixed);
    await third.ping(fixed);
    const taken = await one.tryCocoonNet("reserve", fixed, "--mac", "52:54:00:c0:01:09");
    expect(taken.stderr).toContain("not an IPv4 address of this node's pool");

    // The address of a forgotten node goes home with its lease, and needs no route there.
    await three.broker.stop();
    await one.cocoonNet("node", "forget", "node-3", "--confirm-powered-off");
    await expect.poll(() => one.leaseOf(ip)).toMatchObject({ mac: MAC });
    await expect.poll(() => two.via(ip)).toBeUndefined();

    await two.cocoonNet("move", fixed, "--to", "node-1");
    await one.cocoonNet("cluster", "edit", "--routes", "off");
    const refused = await one.tryCocoonNet("move", ip, "--to", "node-2");
    expect(refused.stderr).toContain("does not route single addresses");
  },
);
