// A node that was just given its pool: nothing is there yet, and nothing says otherwise.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { statusAnswer } from "#api/contract.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { idleNode } from "#test/kit/serving-node.ts";
import { waitFor } from "#test/kit/wait-for.ts";

test("before the first start fsck finds no damage, and doctor nothing that the broker will do", async () => {
  await using idle = await idleNode();
  expect(await idle.node.cocoonNet("fsck")).toContain("nothing differs");
  await idle.node.namespace.exec(["sysctl", "-w", "net.ipv4.ip_forward=0"]);
  const { stdout } = await idle.node.tryCocoonNet("doctor");
  expect(stdout).toMatch(/^ok +forwarding/m);
  expect(stdout.match(/^problem.*/gm)).toEqual(["problem  broker: is not running"]);
});

test("before the first lease the broker warns of nothing and counts nothing", async () => {
  await using idle = await idleNode();
  await using broker = await startBroker({ ...idle.node, command: idle.node.command });
  const status = statusAnswer.parse((await broker.ask("GET", "/v1/status")).body);
  expect(status.warnings).toEqual([]);
  expect(status.ledger).toEqual({ condition: "sound", durability: "sync", records: 0 });
  const lines = broker.logs().trim().split("\n");
  const log = lines.map((line) => JSON.parse(line) as { level: string; msg: string });
  expect(log.filter(({ level }) => level !== "info")).toEqual([]);
  expect(log).toContainEqual(expect.objectContaining({ msg: "serving", leases: 0 }));
});

test("without a pool it takes a subnet from its cluster, serves it and says that it is a member (NODE-40, NODE-42)", async () => {
  await using idle = await idleNode();
  const { node } = idle;
  await rm(join(node.paths.state, "pool.json"));
  const store = `embedded:${join(node.folder, "store")}`;
  await node.cocoonNet("cluster", "init", "--parent", "10.95.0.0/16", "--store", store);
  const flags = ["--register", "--store", store];
  await using broker = await startBroker({ ...node, command: node.command, flags });
  const member = await waitFor(
    async () => {
      const status = statusAnswer.parse((await broker.ask("GET", "/v1/status")).body);
      return status.cluster?.member === true ? status : undefined;
    },
    { what: "the node to be a member" },
  );
  expect(member.pool.subnet).toMatch(/^10\.95\.\d+\.0\/24$/);
  expect(member.cluster).toMatchObject({ store, epoch: 1 });
  expect(await node.cocoonNet("status")).toContain(`member of ${store}, epoch 1`);
  expect(await node.cocoonNet("doctor")).toMatch(/^ok +cluster: is a member, epoch 1$/m);
});
