// The commands of a cluster on a real etcd and a real Redis: what one makes the others see, and a store that is away is said to be.

import { afterAll, describe, expect, test } from "vitest";
import { watchCluster } from "#cluster/watch-cluster.ts";
import { runHere } from "#test/cli/run-here.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { startRedis } from "#test/kit/redis-server.ts";
import { smallCluster } from "#test/kit/small-cluster.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const undo = new AsyncDisposableStack();
afterAll(() => undo.disposeAsync());

const servers = {
  async etcd() {
    const { members } = undo.use(await startEtcd());
    const [member] = members;
    return { address: `etcd://${member.address}/site/net`, kill: () => member.kill() };
  },
  async redis() {
    const server = undo.use(await startRedis());
    return { address: `redis://127.0.0.1:${server.port}`, kill: () => server.end() };
  },
};

describe.concurrent.each([
  ["etcd", "/site/net/config"],
  ["redis", "/cocoon-net/config"],
] as const)("%s", (name, config) => {
  test("a cluster from its first command to the end of its store", async () => {
    const { address, kill } = await servers[name]();
    const run = (line: string) => runHere([...line.split(" "), "--store", address]);
    await waitFor(async () => !(await run("store check")).out.startsWith("problem  answer"), {
      what: "an answer of the store",
    });
    const made = await run("cluster init --parent 10.1.0.0/16");
    expect([made.code, made.out]).toEqual([0, expect.stringContaining(`write ${config}: 256 `)]);
    expect(await run("cluster init --parent 10.1.0.0/16")).toMatchObject({ code: 5 });
    const cluster = await smallCluster(address);
    const events = await watchCluster(cluster.central, new AbortController().signal);
    const { session } = await cluster.join("a", "10.1.100.0/24");
    await cluster.join("b");
    await cluster.lease("10.1.100.7", "a");
    await session.close();
    expect((await run("nodes")).out).toMatch(/^a +Suspect +10\.1\.100\.0\/24.*\nb +Ready/m);
    expect((await run("leases --node a")).out).toMatch(/^10\.1\.100\.7 +a/m);
    expect((await run("why 10.1.100.7 --cluster")).out).toContain("10.1.100.0/24 of a");
    expect(await run("node forget a --confirm-powered-off")).toMatchObject({ code: 0 });
    const told: string[] = [];
    for await (const { event } of events) {
      told.push(event);
      if (event === "subnet.freed") break;
    }
    expect(told.slice(6)).toEqual([
      "address.changed",
      "node.silent",
      "node.forgotten",
      "address.freed",
      "subnet.freed",
    ]);
    expect((await run("cluster show")).out).toMatch(/10\.1\.0\.0\/16 .* 1 +256\n$/);
    const check = await run("store check");
    expect([check.code, check.out]).toEqual([0, expect.stringContaining("latency: 20 trans")]);
    await cluster[Symbol.asyncDispose]();
    await kill();
    const [away, why] = await Promise.all([run("nodes"), run("store check")]);
    expect([away.code, away.out]).toEqual([1, ""]);
    expect(away.err).toMatch(/no store answers at 127.0.0.1:\d+.*\nnext: ./);
    expect(why).toMatchObject({
      code: 7,
      out: expect.stringMatching(/^problem +answer: no store answers at .*\n +remedy: ./),
    });
  });
});
