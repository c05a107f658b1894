// The rights that docs/reference/store.md gives to each user are enough for what it does, and keep it from what it must not do.

import { writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { setDrain } from "#cluster/drain-node.ts";
import { readReclaim } from "#cluster/reclaim/reclaim-view.ts";
import { runHere } from "#test/cli/run-here.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { startRedis } from "#test/kit/redis-server.ts";
import { type SmallCluster, smallCluster } from "#test/kit/small-cluster.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { grantRoles, printed, withRedisCli } from "./printed-commands.ts";

const REFUSED = { code: "store-refused" };

/** Every command of a reader answers; whatever it would change is refused. */
async function expectReader(address: string): Promise<void> {
  const run = (line: string) => runHere([...line.split(" "), "--store", address]);
  for (const line of ["nodes", "leases --cluster", "why 10.1.0.1 --cluster", "cluster show"])
    expect([line, await run(line)]).toMatchObject([line, { code: 0, err: "" }]);
  const { code, err } = await run("cluster edit --platform gke");
  expect([code, err]).toEqual([1, expect.stringContaining("next: ")]);
  expect((await run("store check")).out).toContain("writes are refused");
}

test.concurrent("etcd", async () => {
  await using etcd = await startEtcd();
  const [member] = etcd.members;
  await using folder = await temporaryFolder();
  const password = `${folder.path}/password`;
  await writeFile(password, "secret\n");
  const as = (user: string) => `etcd://${member.address}?user=${user}&password-file=${password}`;
  await grantRoles(member, {
    operator: ["cocoon-operator"],
    reader: ["cocoon-reader"],
    "node-7": ["cocoon-node", "cocoon-node-7"],
  });
  const init = ["cluster", "init", "--parent", "10.1.0.0/16", "--store", as("operator")];
  expect(await runHere(init)).toMatchObject({ code: 0 });
  await using operator = await smallCluster(as("operator"));
  await operator.join("node-8");
  await using node = await smallCluster(as("node-7"));
  await joinAndLease(node);
  const check = await runHere(["store", "check", "--store", as("node-7")]);
  expect(check).toMatchObject({ code: 0, out: expect.stringContaining("latency: 20 trans") });
  await expect(node.put("/nodes/node-8", { instance: "mine", epoch: 9 })).rejects.toMatchObject(
    REFUSED,
  );
  const { keys } = node.central;
  for (const key of [keys.peers, keys.nameHold, (name: string) => keys.setup(name, 0)]) {
    await node.put(key("node-7"), {});
    await node.put(key("node-7"));
    await expect(node.put(key("node-70"), {})).rejects.toMatchObject(REFUSED);
  }
  await expect(node.put("/config", {})).rejects.toMatchObject(REFUSED);
  await expectReader(as("reader"));

  await setDrain(node.central, "node-7", true);
  await setDrain(node.central, "node-7", false);
  await setDrain(operator.central, "node-7", true);
  await expect(setDrain(node.central, "node-7", false)).rejects.toMatchObject(REFUSED);

  const reclaim = (verb: string, user: string) => runHere(["reclaim", verb, "--store", as(user)]);
  const suspended = async () => (await readReclaim(operator.central)).brake.suspended;
  await reclaim("pause", "operator");
  expect((await readReclaim(operator.central)).brakeEntry?.value, "for older reclaimers").toContain(
    "by hand",
  );
  expect(await reclaim("resume", "node-7")).toMatchObject({ code: 1 });
  await operator.put(node.central.keys.brake, {});
  expect(await suspended()).toBe("by hand");
  await reclaim("resume", "operator");
  expect(await suspended()).toBe("");
  await operator.put(node.central.keys.brake, { suspended: "by an older command" });
  expect(await suspended()).toBe("by an older command");
  await node.put(node.central.keys.disputes("node-8", "broker"), {});
  await expect(node.put(node.central.keys.ended("node-7"))).rejects.toMatchObject(REFUSED);
});

test.concurrent("Redis", async () => {
  await using redis = await startRedis();
  await using folder = await temporaryFolder();
  const password = `${folder.path}/password`;
  await writeFile(password, "PASSWORD\n");
  expect(
    await withRedisCli(redis, ...printed("reference/store.md", "Restrict access to Redis")),
  ).toBe("OK\nOK\n");
  expect(
    await redis.command("ACL", "DRYRUN", "cocoon-reader", "CONFIG", "SET", "appendonly", "no"),
  ).toContain("no permissions");
  const as = (user: string) =>
    `redis://127.0.0.1:${redis.port}?user=${user}&password-file=${password}`;
  const init = ["cluster", "init", "--parent", "10.1.0.0/16", "--store", as("cocoon-node")];
  expect(await runHere(init)).toMatchObject({ code: 0, err: expect.stringContaining("done") });
  await using node = await smallCluster(as("cocoon-node"));
  await joinAndLease(node);
  await expectReader(as("cocoon-reader"));
  expect(
    JSON.parse(await withRedisCli(redis, ...printed("reference/store.md", "Keys"))),
  ).toMatchObject({
    parentCIDRs: ["10.1.0.0/16"],
  });
});

async function joinAndLease(node: SmallCluster): Promise<void> {
  const { session } = await node.join("node-7", "10.1.0.0/25");
  await node.lease("10.1.0.1", "node-7");
  await session.close();
  await node.join("node-7");
}
