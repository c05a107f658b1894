// Addresses move between this release and a real build of the one before.

import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { ROUTER } from "#test/demo/site.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { runVm } from "#test/kit/running-vm.ts";
import { buildRelease } from "#test/upgrade/releases.ts";

test("382ccd24 follows from a host that stops, and leaves its VMs when it dies", async () => {
  const command = [join(await buildRelease("382ccd24"), "cocoon-net"), "daemon"];
  await using cluster = await localCluster("redis", [["--follow"], []]);
  const [current, earlier] = [cluster.nodes[0]!, cluster.nodes[1]!];
  await earlier.broker.stop();
  await using old = await startBroker({ ...earlier, command, flags: ["--follow"] });
  const listed = () => current.cocoonNet("leases", "--cluster");
  await earlier.cocoonNet("vm", "set", "db", "--mac", mac(2));
  const db = await runVm(earlier, mac(2));
  await expect.poll(listed).toContain(`${db.ip} `);

  using vm = await runVm(current, mac(1));
  const image = join(cluster.folder, "image");
  await current.broker.stop();
  await cp(current.paths.state, image, { recursive: true });
  await current.broker.start();
  await expect.poll(() => current.cocoonNet("nodes")).not.toContain("Suspect");
  vm.resumeOn(earlier)[Symbol.dispose]();
  await current.broker.stop();
  const isReached = await vm.reaches(ROUTER);
  expect(isReached, `${vm.describe()}\n${current.broker.logs()}\n${old.logs()}`).toBe(true);

  // An old disk asks for the address, and the earlier release keeps it.
  await rm(current.paths.state, { recursive: true });
  await cp(image, current.paths.state, { recursive: true });
  await current.broker.start();
  const read = `redis-cli -u ${cluster.store.url} HGET {cocoon-net}entries /cocoon-net/moves/${vm.ip}`;
  await expect.poll(() => cluster.site.exec(read.split(" "))).toContain("is not reserved");
  expect(await current.leaseOf(vm.ip)).toBeUndefined();
  expect(await vm.reaches(ROUTER)).toBe(true);
  vm.resumeOn(current)[Symbol.dispose]();
  expect(await vm.reaches(ROUTER)).toBe(true);

  await old.stop();
  db[Symbol.dispose]();
  await current.cocoonNet("node", "forget", "node-2", "--confirm-powered-off");
  await current.cocoonNet("vm", "set", "db", "--mac", mac(2));
  using restarted = await runVm(current, mac(2), db.ip);
  expect(await restarted.reaches(ROUTER)).toBe(true);
});
