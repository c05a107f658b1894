// What people do about dead and dying nodes: look, empty one, hold everything, let it go on.

import { afterEach, beforeEach, expect, test } from "vitest";
import { type SmallCluster, smallCluster } from "#test/kit/small-cluster.ts";
import { runHere } from "./run-here.ts";

let cluster: SmallCluster;
beforeEach(async () => {
  cluster = await smallCluster();
  await run(
    "cluster init --parent 10.1.0.0/16 --reclaim automatic --threshold fence=15m,alert=60s",
  );
});
afterEach(() => cluster[Symbol.asyncDispose]());

const run = (line: string) => runHere([...line.split(" "), "--store", cluster.address]);
const stored = async (key: string) => {
  const [entry] = await cluster.central.store.get([`/cocoon-net/${key}`]);
  return JSON.parse(entry?.value ?? "null");
};

test("cluster edit changes what is named of the thresholds, and cluster show tells them all", async () => {
  expect((await run("cluster edit --threshold giveUp=600")).out).toContain(
    "thresholds: session=30 alert=60 giveUp=300 fence=900 reuse=30 reuseAtMost=3600 → session=30 alert=60 giveUp=600",
  );
  expect((await run("cluster show")).out).toMatch(/reclaim +automatic \(session=30 .*giveUp=600/);
  for (const [wrong, why] of [
    ["session=1", /session/],
    ["fence=20", /fence is shorter than session/],
  ] as const)
    expect(await run(`cluster edit --threshold ${wrong}`)).toMatchObject({
      err: expect.stringMatching(why),
    });
  expect((await run("cluster show")).out).toMatch(/session=30 .*fence=900/);
  for (const wrong of ["fence", "fence=soon", "patience=3"])
    expect(await run(`cluster edit --threshold ${wrong}`)).toMatchObject({
      err: expect.stringMatching(/is not a known threshold with a duration\nnext: .*fence/),
    });
});

test("node drain asks the node and waits until it says so and is empty; --undo takes it back", async () => {
  await cluster.join("a", "10.1.100.0/24");
  await cluster.lease("10.1.100.7", "a");
  const drained = run("node drain a");
  await expect.poll(async () => (await stored("nodes/a")).drain).toBe(true);
  expect((await run("nodes")).out).toMatch(/a +Draining/);
  await cluster.put("/cocoon-net/nodes/a", { ...(await stored("nodes/a")), closed: "drained" });
  expect((await run("node show a")).out).toMatch(/in use +1 addresses[^]*addresses +no: drained/);
  await cluster.put("/cocoon-net/pool/10.1.100.7");
  expect(await drained).toMatchObject({
    code: 0,
    err: expect.stringContaining("done: a is drained"),
  });
  expect(await run("node drain a --undo")).toMatchObject({ code: 0 });
  expect(await stored("nodes/a")).toMatchObject({ drain: false });
  expect(await run("node drain b")).toMatchObject({ code: 4 });
});

test("reclaim pause holds everything and says why; resume remembers whose silence was seen", async () => {
  const { session } = await cluster.join("a", "10.1.100.0/24");
  await cluster.join("b", "10.1.101.0/24");
  await session.close();
  const saga = { epoch: 3, step: "taking", fence: 600, machine: {}, blocks: ["10.1.9.0/24"] };
  await cluster.put("/cocoon-net/reclaim/dead", saga);
  await run("reclaim pause --reason maintenance");
  const list = await run("reclaim list");
  expect(list.out).toMatch(
    /led by +nobody\nsuspended +maintenance\n\nNODE[^]*dead +3 +taking .*10\.1\.9\.0/,
  );
  expect(await run("reclaim resume")).toMatchObject({ code: 0 });
  const brake = await stored("guards/reclaim");
  expect([brake.suspended, Object.keys(brake.seen)]).toEqual(["", ["a"]]);
});

test.each(["nodes", "reclaim list"])(
  "%s names the nodes that have not checked the store",
  async (line) => {
    const unchecked = async () => (await run(line)).err.match(/(?<=wait until )\w+/g) ?? [];
    for (let node = 0; node < 9; node++) await cluster.join(`n${node}`, `10.1.10${node}.0/24`);
    expect(await unchecked()).toEqual([]);
    await cluster.put(cluster.central.keys.rollback, { nodes: [] });
    expect(await unchecked()).toEqual(["n0", "n1", "n2", "n3", "n4", "n5", "n6", "n7"]);
    expect((await run(line)).err).toContain("note: 8 of 9 unchecked nodes are shown\n");
    await run("reclaim resume --without n0");
    expect(await unchecked()).toEqual(["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"]);
    expect((await run(line)).err).not.toContain("are shown");
  },
);
