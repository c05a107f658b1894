// A host stops or crashes right after its VMs have migrated away.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { ROUTER } from "#test/demo/site.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { type RunningVm, runVm } from "#test/kit/running-vm.ts";
import { oneOf } from "#test/kit/sweep.ts";

test.each(oneOf(Object.keys(centralServers)))("%s: the VMs keep their addresses", async (kind) => {
  await using undo = new AsyncDisposableStack();
  const { nodes } = undo.use(await localCluster(kind, [["--follow"], ["--follow"]]));
  const [one, two] = [nodes[0]!, nodes[1]!];
  const vms: RunningVm[] = [];
  for (let number = 1; number <= 8; number++) vms.push(undo.use(await runVm(one, mac(number))));

  // The broker gets the signal before it has seen a port go.
  process.kill(one.broker.pid(), "SIGSTOP");
  for (const vm of vms) vm.resumeOn(two)[Symbol.dispose]();
  const stopped = one.broker.stop();
  process.kill(one.broker.pid(), "SIGCONT");
  expect(await stopped).toBe(0);
  for (const vm of vms) expect(await vm.reaches(ROUTER)).toBe(true);
  await one.broker.start();

  // The other host crashes. Two VMs have just migrated, and one ends with the host.
  const [migrated, ended, idle] = [vms[0]!, vms[1]!, vms[2]!];
  const recent = () => readFile(join(two.paths.state, "recent-vms.json"), "utf8");
  for (const number of [1, 2, 3]) await expect.poll(recent).toContain(mac(number));
  await two.broker.kill();
  idle.resumeOn(one)[Symbol.dispose]();
  migrated.resumeOn(one)[Symbol.dispose]();
  const status = async () => (await one.tryCocoonNet("status", "-o", "wide")).stdout;
  await expect.poll(() => migrated.reaches(ROUTER, 20).then(status)).toContain(migrated.ip);
  ended[Symbol.dispose]();
  await two.namespace.exec(["ip", "link", "del", two.bridge]);
  await two.namespace.exec(["nft", "flush", "ruleset"]);
  await two.broker.start();
  // A MAC that appears only now was no live migration.
  ended.resumeOn(one);
  for (const vm of [migrated, idle]) expect(await vm.reaches(ROUTER)).toBe(true);
  await expect.poll(() => ended.reaches(ROUTER, 20).then(status)).toContain(ended.ip);
  expect(await two.leaseOf(ended.ip)).toMatchObject({ mac: mac(2) });
});
