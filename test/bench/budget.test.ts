// What a call and an exchange cost, counted instead of timed: the same on a busy machine and on an idle one.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { startOurs } from "#bench/dhcp-servers.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { joinUplink, layOutNode } from "#test/kit/node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { honestBroker, served } from "#test/plugin/fake-broker.ts";
import { ADD_ENV, EXECUTABLES, confFor, runPlugin } from "#test/kit/plugin-process.ts";

/** A compiler or C library of another version makes other code of the same source. */
const TOLERANCE = 1.15;
/** Instructions of an ADD in the native plugin, start to exit. */
const INSTRUCTIONS = 575_000;
/** Its system calls. */
const CALLS = 24;
/** Guests one after the other, far enough apart that none shares a commit or a datagram with another. */
const GUESTS = { count: 60, rate: 20 };
/** System calls by which the broker reads, writes, sends and receives for one guest alone, DISCOVER to ACK. */
const EXCHANGE_CALLS = 34;
/** How often an idle broker's loop may wait anew in {@link IDLE_SECONDS}; two for each time that it is woken. */
const IDLE_WAITS = 120;
const IDLE_SECONDS = 20;
const SETTLED_MS = 35_000;
/** One for each guest, and some for the mirror's memory. */
const SYNCS = 1.3;
const TRACED =
  "fdatasync,pwrite64,pwritev,write,writev,read,sendmsg,sendto,recvmsg,recvfrom,sendmmsg,recvmmsg,socket,ioctl";

const [[, plugin]] = EXECUTABLES;

async function addUnder(under: (file: string) => readonly string[]): Promise<string> {
  await using folder = await temporaryFolder();
  await using broker = await honestBroker(join(folder.path, "broker.sock"), () =>
    served({ exitCode: 0, stdout: '{"cniVersion":"1.0.0"}\n', confirm: "token" }),
  );
  const file = join(folder.path, "count");
  const stdin = JSON.stringify(confFor(folder.path));
  const { code, stderr } = await runPlugin(plugin, { env: ADD_ENV, stdin, under: under(file) });
  expect({ code, confirmed: broker.received.length }).toEqual({ code: 0, confirmed: 2 });
  return `${stderr}\n${await readFile(file, "utf8").catch(() => "")}`;
}

describe("the native plugin's ADD", () => {
  test("stays within its instructions", async () => {
    const said = await addUnder((file) => [
      "/usr/bin/valgrind",
      "--tool=callgrind",
      `--callgrind-out-file=${file}.out`,
    ]);
    const instructions = Number(/Collected\s*:\s*(\d+)/.exec(said)?.[1]);
    expect(instructions).toBeGreaterThan(0);
    expect(instructions).toBeLessThan(INSTRUCTIONS * TOLERANCE);
  });

  test("stays within its system calls", async () => {
    const said = await addUnder((file) => ["/usr/bin/strace", "-f", "-o", file]);
    const calls = said.split("\n").filter((line) => /^\d+ +\w+\(/.test(line));
    expect(calls.length).toBeGreaterThan(0);
    expect(calls.length).toBeLessThanOrEqual(CALLS);
  });
});

test("a guest alone costs the broker one sync and few calls to the kernel", async () => {
  await using folder = await temporaryFolder();
  await using server = await startOurs({});
  await server.vms.plug(GUESTS.count);
  const file = join(folder.path, "calls");
  const strace = ["/usr/bin/strace", "-f", "-e", `trace=${TRACED}`, "-o", file];
  await using tracer = server.node.namespace.spawn([...strace, "-p", ...server.pids().map(String)]);
  await waitFor(() => tracer.stderr().includes("attached"), { what: "strace" });
  const { bound } = await server.vms.boot(GUESTS.rate);
  expect(bound).toBeGreaterThan(0);
  const text = await readFile(file, "utf8");
  const calls = text.split("\n").filter((line) => /^\d+ +\w+\(/.test(line));
  const count = (name: RegExp) => calls.filter((line) => name.test(line)).length / bound;
  expect(count(/ (fdatasync|pwrite64)/)).toBeLessThan(SYNCS);
  expect(count(/./)).toBeLessThan(EXCHANGE_CALLS);
});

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
