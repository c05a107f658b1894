// Real builds of the releases: a serving node is upgraded and downgraded, and old and new nodes share a cluster.

import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { callNetwork } from "#test/e2e/runtime.ts";
import { DIST } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { ping } from "#test/kit/serving-node.ts";
import { RELEASES, buildRelease } from "#test/upgrade/releases.ts";
import { type SiteNode, addNode, applyPool, openSite } from "#test/upgrade/site.ts";

type Lease = { ip: string; state: string; node?: string };

const RESTART = "systemctl restart cocoon-net";
const PAGE = readFileSync(new URL("../../docs/upgrade.md", import.meta.url), "utf8");
const DOCUMENTED_STEPS = /```sh\n(.*?)\n```/s.exec(PAGE)![1]!.split("\n");

const leases = (node: SiteNode): Promise<Lease[]> => node.json("leases");
const stateOf = async (node: SiteNode, ip: string) =>
  (await leases(node)).find((lease) => lease.ip === ip)?.state;

test.each(RELEASES)(
  "a serving node of $commit is upgraded, goes back, and is upgraded again",
  async ({ commit }) => {
    const old = await buildRelease(commit);
    await using stack = new AsyncDisposableStack();
    const node = await addNode(await openSite(stack), 1, old);
    await node.cocoonNet("adopt", "--subnet", "10.94.0.0/24", "--manage-iptables");
    const { broker, vms } = await node.startBroker();
    const [web, job, db] = [
      await node.addPod("web"),
      await node.addPod("job"),
      await node.addPod("db", { sticky: "db" }),
    ];
    await callNetwork(node, "DEL", db);
    const [vm, declined] = [await vms.boot(client(1)), await vms.boot(client(2))];
    await vms.send({ type: "decline", mac: client(2), requested: declined, serverId: "10.94.0.1" });
    await expect.poll(() => stateOf(node, declined)).toBe("quarantined");
    const before = (await leases(node)).filter(({ ip }) => ip !== job.ip);

    await broker.kill();
    expect((await callNetwork(node, "DEL", job)).code).toBe(0);
    await node.install(DIST);
    const [during] = await Promise.all([
      node.addPod("during", { waitSeconds: 120 }),
      broker.start(),
    ]);
    const after = (await leases(node)).filter(({ ip }) => ip !== job.ip && ip !== during.ip);
    expect(after).toMatchObject(before.map(withoutTimes));
    expect(await stateOf(node, job.ip)).toBe("cooling");
    expect((await node.addPod("db2", { sticky: "db" })).ip).toBe(db.ip);
    await web.namespace.exec(ping(during.ip));

    const held = [web.ip, db.ip, during.ip];
    const guests = new Map([
      [client(1), vm],
      [client(3), await vms.boot(client(3))],
    ]);
    for (const [round, build] of [old, DIST].entries()) {
      await node.install(build);
      // The page requires this setting for going back.
      node.env["COCOON_NET_GUEST_MAC_CHECK"] = build === old ? "true" : "";
      for (const line of build === DIST ? DOCUMENTED_STEPS : [RESTART]) {
        const [program, ...words] = line.replace("/var/backups", node.folder).split(" ");
        if (program === "cocoon-net") await node.cocoonNet(...words);
        else if (line === RESTART) await broker.stop().then(() => broker.start());
      }
      if (build === old)
        expect(await node.namespace.exec(["nft", "list", "tables"])).toMatch(/bridge cocoon-net$/m);
      for (const ip of [...held, ...guests.values()])
        expect(await stateOf(node, ip), ip).toBe("leased");
      for (const [mac, ip] of guests) expect(await vms.boot(mac)).toBe(ip);
      const pod = await node.addPod(`round${round}`);
      await pod.namespace.exec(ping(web.ip));
      held.push(pod.ip);
      guests.set(client(10 + round), await vms.boot(client(10 + round)));
    }
    expect(new Set([...held, ...guests.values()]).size).toBe(held.length + guests.size);
    expect(await node.json("leases")).toContainEqual(
      expect.objectContaining({ owner: "container round0 eth0 (cocoon-net)" }),
    );
  },
);

/** Times are shown by the wall clock, and differ by a millisecond between two processes. */
const withoutTimes = (lease: object) =>
  Object.fromEntries(Object.entries(lease).filter(([key]) => key !== "since" && key !== "until"));

describe.each(RELEASES.filter(({ hasCluster }) => hasCluster))(
  "with a node of $commit",
  ({ commit }) => {
    test.each(["etcd", "redis"])(
      "a cluster on %s shares leases, drains and pools",
      async (backend) => {
        await using stack = new AsyncDisposableStack();
        const site = await openSite(stack, backend);
        const [old, fresh] = [
          await addNode(site, 1, await buildRelease(commit)),
          await addNode(site, 2, DIST),
        ];
        await old.cocoonNet("cluster", "init", "--parent", "10.94.0.0/16");
        await Promise.all([old.cocoonNet("adopt"), fresh.cocoonNet("adopt")]);
        const [onOld] = [await old.startBroker(), await fresh.startBroker()];
        const drainAndUndo = async (operator: SiteNode, node: SiteNode) => {
          const closed = async () => (await operator.json(`node show ${node.name}`)).closed;
          await operator.cocoonNet("node", "drain", node.name);
          await expect(node.addPod("refused")).rejects.toThrow("drain");
          await operator.cocoonNet("node", "drain", node.name, "--undo");
          await expect.poll(closed).toBe("");
        };
        await Promise.all([drainAndUndo(old, fresh), drainAndUndo(fresh, old)]);
        const vm = await onOld.vms.boot(client(1));
        const pods = {
          [(await old.addPod("a")).ip]: old.name,
          [(await fresh.addPod("b")).ip]: fresh.name,
        };
        expect(Object.keys(pods)).toHaveLength(2);
        const bothAgree = async () => {
          for (const node of [old, fresh]) {
            const holders = async () =>
              Object.fromEntries(
                (await node.json("leases --cluster")).leases.map((lease: Lease) => [
                  lease.ip,
                  lease.node,
                ]),
              );
            await expect.poll(holders).toEqual({ ...pods, [vm]: old.name });
            await expect
              .poll(() => node.json("nodes"))
              .toMatchObject([{ status: "Ready" }, { status: "Ready" }]);
          }
        };
        await bothAgree();

        await Promise.all([old.startServer(), fresh.startServer()]);
        await applyPool(fresh);
        const claims = await Promise.all(
          [old, fresh, old, fresh].map((node, index) =>
            node.json(`claim main --length 28 --name c${index}`),
          ),
        );
        expect(new Set(claims.map(({ status }) => status.allocatedCIDR)).size).toBe(4);

        await onOld.broker.stop();
        await old.install(DIST);
        await onOld.broker.start();
        await bothAgree();
      },
    );
  },
);
