// The broker is killed at each stage of migrating an LMDB ledger. The next start has every lease.

import { cpSync, existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { callNetwork } from "#test/e2e/runtime.ts";
import { DIST } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { buildRelease } from "#test/upgrade/releases.ts";
import { addNode, openSite } from "#test/upgrade/site.ts";

/** strace counts each system call and each thread separately. */
const CALLS = ["pwrite64", "fsync", "rename"];
const ONE_WORKER_THREAD = { UV_THREADPOOL_SIZE: "1" };

test("a kill during the migration loses no holder, name, quarantine or spooled DEL", async () => {
  await using stack = new AsyncDisposableStack();
  const node = await addNode(await openSite(stack), 1, await buildRelease("11a00a46"));
  await node.cocoonNet("adopt", "--subnet", "10.94.0.0/24");
  const { broker, vms } = await node.startBroker();
  await node.addPod("web");
  await vms.boot(client(1));
  const declined = await vms.boot(client(2));
  await vms.send({ type: "decline", mac: client(2), requested: declined, serverId: "10.94.0.1" });
  await node.addPod("db", { sticky: "db" });
  const job = await node.addPod("job");
  const listed: Record<string, unknown>[] = await node.json("leases");
  const expected = listed.map(({ since: _since, until: _until, ...lease }) =>
    lease["ip"] === job.ip ? { ip: job.ip, state: "cooling" } : lease,
  );
  await broker.kill();
  await callNetwork(node, "DEL", job);
  await node.install(DIST);
  const [state, saved] = [node.paths.state, join(node.folder, "saved")];
  cpSync(state, saved, { recursive: true });
  const has = (name: string) => existsSync(join(state, "ledger", name));
  const stages = new Set<string>();

  /** Returns the stage that the migration had reached. */
  async function killAt(call: string, count: number, ...filter: readonly string[]) {
    rmSync(state, { recursive: true });
    cpSync(saved, state, { recursive: true });
    const inject = ["-e", `trace=${call}`, "-e", `inject=${call}:signal=KILL:when=${count}`];
    const traced = stack.use(
      node.namespace.spawn(["strace", "--daemonize", "-f", ...filter, ...inject, ...node.command], {
        env: { ...node.env, ...ONE_WORKER_THREAD },
      }),
    );
    // The broker may make fewer such calls than `count`.
    await waitFor(() => traced.exit() !== undefined || has("data.mdb.migrated"), {
      what: "the kill, or the end of the migration",
    });
    traced.kill("SIGKILL");
    expect((await traced.exited).signal, traced.stderr()).toBe("SIGKILL");
    const stage = ["data.mdb.migrated", "contents", "0000000002"].find(has) ?? "nothing";
    stages.add(stage);
    await broker.start();
    expect(await node.json("leases"), `${call} ${count}`).toMatchObject(expected);
    await broker.kill();
    return stage;
  }

  for (const call of CALLS)
    for (let count = 1; ; count++) if ((await killAt(call, count)) === "data.mdb.migrated") break;
  await killAt("rename", 1, "-P", join(state, "ledger/data.mdb"));
  expect(stages).toEqual(new Set(["nothing", "0000000002", "contents", "data.mdb.migrated"]));
});
