// However a test is started, it cannot reach or change the machine's network. A namespace stands in for the machine.

import { mkdir, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import { NODE_IP, ROUTER_IP, joinUplink } from "#test/kit/node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const stack = new AsyncDisposableStack();
let machine: NetworkNamespace;
let env: Record<string, string>;

beforeAll(async () => {
  const net = stack.use(await namespaces("machine", "uplink"));
  await joinUplink(net.machine, net.uplink);
  machine = net.machine;
  const bin = join(stack.use(await temporaryFolder()).path, "bin");
  await mkdir(bin);
  for (const name of ["apt-get", "npm"])
    await writeFile(join(bin, name), "#!/bin/sh\nip -br address\n", { mode: 0o755 });
  env = { TEST_OWN_NETWORK: "", TEST_MACHINE_NETWORK: "", PATH: `${bin}:${process.env["PATH"]}` };
});
afterAll(() => stack.disposeAsync());

const asTest = (line: string) =>
  machine.attempt([join(ROOT, "test/setup/own-network.sh"), "sh", "-ec", line], { env });

test("vitest, started by hand, leaves the machine's network", async () => {
  const vitest = [
    join(ROOT, "node_modules/.bin/vitest"),
    "run",
    "--no-cache",
    "test/own-network.test.ts",
  ];
  expect(await machine.exec(vitest, { env, cwd: ROOT })).toContain("2 passed, 0 failed");
});

test("a test reaches nothing, and its changes stay with it", async () => {
  const ping = `busybox ping -c 1 ${ROUTER_IP}`;
  await machine.exec(ping.split(" "));
  expect((await asTest(ping)).stderr).toContain("unreachable");
  const picture = () =>
    machine.exec([
      "sh",
      "-c",
      "ls /sys/class/net /run/netns; nft list ruleset; sysctl net.ipv4.ip_default_ttl",
    ]);
  const before = await picture();
  const changes =
    "ip link add cni0 type bridge; ip netns add pod; nft add table t; sysctl -w net.ipv4.ip_default_ttl=9";
  expect(await asTest(changes)).toMatchObject({ code: 0 });
  expect(await picture()).toBe(before);
});

test("the machine's services are hidden", async () => {
  const script =
    "mount -t tmpfs none /run; mkdir /run/cocoon-net; touch /run/cocoon-net/broker.sock; test/setup/own-network.sh ls -A /run/cocoon-net";
  expect(await machine.exec(["sh", "-ec", script], { env, cwd: ROOT })).toBe("");
});

test.each([
  ["apt-get update", true],
  ["npm install", true],
  ["npm run bench", false],
  ["unshare --net apt-get update", false],
])("%s has the machine's network: %s", async (line, isOnline) => {
  const { code, stdout, stderr } = await asTest(line);
  expect([code, stdout.includes(NODE_IP)], stderr).toEqual([0, isOnline]);
});
