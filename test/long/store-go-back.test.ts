// A cluster goes back to 0.3.0 one node at a time, with a store that this release has written.

import { describe, expect, test } from "vitest";
import { DIST } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { ROUTER_IP } from "#test/kit/node.ts";
import { runVm } from "#test/kit/running-vm.ts";
import { buildRelease } from "#test/upgrade/releases.ts";
import { type Site, addNode, openSite } from "#test/upgrade/site.ts";

type Lease = { ip: string; node: string; state: string };

async function serve(site: Site, number: number, build: string) {
  const node = await addNode(site, number, build);
  const run = (line: string) => node.cocoonNet(...line.split(" "));
  if (number === 1) await run("cluster init --parent 10.94.0.0/16");
  await run("adopt --platform local --manage-iptables");
  const { broker, vms } = await node.startBroker();
  return {
    ...node,
    broker,
    vms,
    run,
    attempt: (line: string) => node.tryCocoonNet(...line.split(" ")),
    async restartAs(next: string) {
      await broker.stop();
      await node.install(next);
      await broker.start();
    },
    /** The node of each leased address, as the store has it. */
    async holders() {
      const { leases }: { leases: Lease[] } = await node.json("leases --cluster");
      const leased = leases.filter(({ state }) => state === "leased");
      return Object.fromEntries(leased.map((lease) => [lease.ip, lease.node]));
    },
  };
}

describe.each(["etcd", "redis"])("%s", (backend) => {
  test("0.3.0 works with the store, and gets no restricted VM", async () => {
    const old = await buildRelease("2e6e37c4");
    await using stack = new AsyncDisposableStack();
    const site = await openSite(stack, backend);
    const [one, two] = [await serve(site, 1, DIST), await serve(site, 2, DIST)];
    await one.run(`vm set router --mac ${client(1)} --source 192.168.50.0/24`);
    await one.run(`vm set job --mac ${client(2)} --policy closed`);
    const [router, job] = [await one.vms.boot(client(1)), await one.vms.boot(client(2))];
    for (const number of [1, 2]) one.vms.unplug(client(number));
    await one.run(`move ${router} --to node-2`);
    using vm = await runVm(two, client(1));
    await one.run("reclaim pause");
    await expect.poll(async () => (await one.attempt("reclaim resume")).code).toBe(0);
    const holders = { [router]: "node-2", [job]: "node-1" };

    await two.restartAs(old);
    await expect.poll(() => two.holders()).toEqual(holders);
    expect(await vm.reaches(ROUTER_IP)).toBe(true);
    for (const operator of [one, two]) {
      const { code, stderr } = await operator.attempt(`move ${job} --to node-2`);
      expect([code === 0, stderr]).toEqual([false, expect.stringContaining("without policies")]);
    }

    await one.run("vm set job --policy=");
    await one.restartAs(DIST);
    await one.restartAs(old);
    const three = await serve(site, 3, old);
    const added = await three.vms.boot(client(3));
    const pools = await Promise.all([one, two, three].map((node) => node.stateFile("pool.json")));
    expect(new Set(pools.map(({ subnet }) => subnet)).size).toBe(3);
    await one.run(`move ${job} --to node-3`);
    vm.resumeOn(one)[Symbol.dispose]();
    await one.run(`move ${router} --to node-1`);
    expect(await vm.reaches(ROUTER_IP)).toBe(true);
    const after = { [router]: "node-1", [job]: "node-3", [added]: "node-3" };
    const allAgree = async () => {
      for (const node of [one, two, three]) {
        await expect.poll(() => node.holders()).toEqual(after);
        await expect.poll(() => node.attempt("nodes")).toMatchObject({ code: 0, stderr: "" });
        expect(node.broker.logs()).not.toMatch(/invalid|damaged/);
      }
    };
    await allAgree();

    for (const node of [one, two, three]) await node.restartAs(DIST);
    await allAgree();
  });

  test("0.3.0 refuses to take over a node with a restricted VM", async () => {
    await using stack = new AsyncDisposableStack();
    const site = await openSite(stack, backend);
    const dead = await serve(site, 1, DIST);
    await dead.run(`vm set job --mac ${client(1)} --policy closed`);
    const ip = await dead.vms.boot(client(1));
    await expect.poll(() => dead.holders()).toEqual({ [ip]: "node-1" });
    await dead.broker.stop();
    await dead.namespace.exec(["ip", "link", "set", "eth0", "down"]);

    const heir = await addNode(site, 2, await buildRelease("2e6e37c4"));
    const takeover = ["takeover", "node-1", "--confirm-powered-off", "--yes"];
    const { code, stderr } = await heir.tryCocoonNet(...takeover);
    expect([code === 0, stderr]).toEqual([false, expect.stringContaining("is not a CIDR")]);

    await heir.install(DIST);
    await heir.cocoonNet(...takeover);
    await heir.startBroker();
    expect(await heir.json("leases")).toMatchObject([{ ip, policy: "closed" }]);
    expect((await heir.stateFile("pool.json")).dropCIDRs ?? []).toEqual([]);
  });
});
