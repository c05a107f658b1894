// What an idle broker does, counted over a fixed time.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { startBroker } from "#test/kit/broker-process.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { joinUplink, layOutNode } from "#test/kit/node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";

/** How often an idle broker's loop may wait anew in {@link IDLE_SECONDS}; two for each time that it is woken. */
const IDLE_WAITS = 120;
const IDLE_SECONDS = 20;
/** The broker collects the garbage of its start after 30 or 45 s (broker/process/gc.ts). The limit leaves out the work of each full minute. */
const SETTLED_MS = 65_000;

test("an idle broker that manages firewall rules is seldom awake, and runs no program", async () => {
  await using folder = await temporaryFolder();
  await using net = await namespaces("node", "router");
  const node = await layOutNode({ namespace: net.node, folder: folder.path });
  await joinUplink(net.node, net.router);
  const rules = ["--manage-iptables", "--drop-cidr", "192.0.2.128/25"];
  await node.cocoonNet("adopt", "--platform", "local", "--subnet", "10.90.0.0/24", ...rules);
  await using broker = await startBroker(node);
  const file = join(folder.path, "calls");
  const strace = ["/usr/bin/strace", "-f", "-e", "trace=epoll_pwait,execve", "-o", file];
  // What follows a start, the collection of its garbage included, is over.
  await delay(SETTLED_MS);
  await using tracer = net.node.spawn([...strace, "-p", String(broker.pid())]);
  await waitFor(() => tracer.stderr().includes("attached"), { what: "strace" });
  await delay(IDLE_SECONDS * 1_000);
  const lines = (await readFile(file, "utf8")).split("\n");
  expect(lines.filter((line) => line.includes("execve"))).toEqual([]);
  const waits = lines.filter((line) => line.includes("epoll_pwait(")).length;
  expect(waits).toBeGreaterThan(0);
  expect(waits).toBeLessThan(IDLE_WAITS);
});
