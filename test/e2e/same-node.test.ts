// A takeover and a restore on an empty disk both give the same node: blocks, settings, guards, reservations and VMs' leases.

import { readFile, readdir, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { expect, test } from "vitest";
import { loadConfig } from "#config/load.ts";
import { PATH_PARTS } from "#config/node-parts.ts";
import { ROUTER, joinSite, makeNetwork } from "#test/demo/site.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { centralServers, endRecovery } from "#test/kit/central-server.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { oneOf } from "#test/kit/sweep.ts";

test.each(oneOf(Object.entries(centralServers)))(
  "%s: a replacement is the same node",
  async (_, open) => {
    await using undo = new AsyncDisposableStack();
    const { path } = undo.use(await temporaryFolder());
    const net = undo.use(await namespaces("site", "n1", "n2"));
    await makeNetwork(net.site);
    const store = undo.use(await open({ namespace: net.site, ip: ROUTER }));
    const machine = (index: 1 | 2) =>
      joinSite({
        site: net.site,
        namespace: net[`n${index}`],
        folder: join(path, `n${index}`),
        index,
        store: store.url,
      });
    const [one, two] = [await machine(1), await machine(2)];
    await one.cocoonNet("cluster", "init", "--parent", "10.94.0.0/21", "--threshold", "session=6");
    await endRecovery(one.namespace, store);
    await one.cocoonNet(
      "adopt",
      "--platform",
      "local",
      "--manage-iptables",
      "--dns",
      "10.53.0.53",
      "--drop-cidr",
      "10.99.0.0/16",
    );
    const first = undo.use(await startBroker({ ...one, flags: ["--guest-isolation=strict"] }));
    const status = async (node: typeof one) =>
      JSON.parse((await node.tryCocoonNet("status", "-o", "json")).stdout);
    await expect.poll(async () => (await status(one)).cluster.member).toBe(true);
    const { subnet } = JSON.parse(await one.cocoonNet("pool", "add", "-o", "json"));
    const reserved = subnet.replace("0/24", "77");
    await one.cocoonNet("reserve", reserved, "--mac", "52:54:00:00:00:07");

    async function describe(node: typeof one) {
      const read = async (name: string) =>
        JSON.parse(await readFile(join(node.paths.state, name), "utf8"));
      const { nodeName: _name, updatedAt: _time, ...pool } = await read("pool.json");
      const { guestIsolation, guestMacCheck } = await read("guards.json");
      const reservations = await node.cocoonNet("reserve", "--list");
      return { pool, guestIsolation, guestMacCheck, reservations };
    }
    const before = await describe(one);
    expect(before).toMatchObject({
      guestIsolation: "strict",
      reservations: expect.stringContaining(reserved),
    });

    // Whatever the broker stores has a row in the definition, or is named here.
    const config: Record<string, unknown> = {
      ...(await loadConfig({ environment: {}, readFile: () => undefined })),
    };
    const known = Object.keys(PATH_PARTS).map((name) => basename(String(config[name])));
    const ofCluster = [
      "member.json",
      "member-machine.json",
      "peers.json",
      "recent-vms.json",
      "seen-moves.json",
    ];
    const others = (await readdir(one.paths.state)).filter(
      (name) => ![...known, ...ofCluster].includes(name),
    );
    expect(others.filter((name) => !/^\.|\.pid$/.test(name))).toEqual([]);

    const backup = join(path, "backup");
    await one.cocoonNet("backup", backup);
    await first.stop();
    await rm(one.paths.state, { recursive: true });
    await one.cocoonNet("restore", backup);
    // Its blocks may be another node's by now, so it waits for the store.
    await store.kill();
    const starting = startBroker(one);
    const closed = async () => (await one.tryCocoonNet("status")).stdout;
    await expect.poll(closed).toContain("may be an old copy");
    await store.start();
    const restored = undo.use(await starting);
    await expect.poll(closed).not.toContain("may be an old copy");
    expect(await describe(one)).toEqual(before);
    await expect
      .poll(async () => (await status(one)).cluster)
      .toMatchObject({ member: true, epoch: 1 });

    await restored.stop();
    await two.cocoonNet("takeover", "node-1", "--confirm-powered-off", "--yes");
    undo.use(await startBroker(two));
    expect(await describe(two)).toEqual(before);
  },
);
