// Settings that differ from pool.json: an upgrade opens no blocked range, and each difference has a remedy.

import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { followRemedy } from "#test/kit/remedies.ts";
import { type ServingNode, SUBNET, startNode } from "#test/kit/serving-node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { unpack } from "#test/upgrade/fixture.ts";

const [FIRST, SECOND] = ["10.99.0.0/16", "10.98.0.0/16"];
const adopt = ["--manage-iptables", "--drop-cidr", `${FIRST},${SECOND}`, "--drop-internal-access"];

async function dropped({ namespace }: ServingNode): Promise<string[]> {
  const rules = await namespace.exec(["iptables", "-t", "mangle", "-S", "COCOON-NET-DROP"]);
  return [FIRST, SECOND, SUBNET].filter((range) => rules.includes(`-d ${range} `));
}

async function editPool({ paths }: ServingNode, change: object): Promise<void> {
  const path = join(paths.state, "pool.json");
  await writeFile(path, JSON.stringify({ ...JSON.parse(await readFile(path, "utf8")), ...change }));
}

/** A stopped node whose config file blocks less than its pool.json. `release` wrote its guards.json. */
async function nodeOf(stack: AsyncDisposableStack, release: string) {
  const { path } = stack.use(await temporaryFolder());
  const config = join(path, "config.yaml");
  await writeFile(config, "{}\n");
  const node = stack.use(await startNode({ adopt, env: { COCOON_NET_CONFIG: config } }));
  await node.broker.stop();
  const state = (name: string) => join(node.paths.state, name);
  await unpack(`${release}/state.tar.gz`, path);
  await writeFile(state("guards.json"), await readFile(join(path, "guards.json")));
  for (const later of ["hosts", "vm-network-mtu"])
    await rm(state(later), { recursive: true, force: true });
  await writeFile(config, `drop-cidr: [${FIRST}]\ndrop-internal-access: false\n`);
  return { node, config, state };
}

test("an upgrade from a7482ab1 keeps what pool.json blocks, until the operator decides", async () => {
  await using stack = new AsyncDisposableStack();
  const { node, config } = await nodeOf(stack, "a7482ab1");
  expect((await node.tryCocoonNet("config", "check")).stderr).toContain(`${SECOND} stays blocked`);
  await node.broker.start();
  await node.broker.stop();
  await node.broker.start();
  expect(await dropped(node)).toEqual([FIRST, SECOND, SUBNET]);
  const status = await node.cocoonNet("status");
  for (const kept of [SECOND, "own subnet"]) expect(status).toContain(`${kept} stays blocked`);
  expect(await node.cocoonNet("config", "show")).toMatch(
    /^drop-cidr +10.99.0.0\/16 10.98.0.0\/16 +file *$/m,
  );

  await followRemedy(node, "settings/differs", {
    async first() {
      await editPool(node, { dropCIDRs: [FIRST] });
      await writeFile(config, `drop-cidr: [${FIRST}]\ndrop-internal-access: true\n`);
    },
  });
  await expect.poll(() => dropped(node)).toEqual([FIRST, SUBNET]);

  // Once both agree at a start, the settings win as on any node.
  await node.broker.stop();
  await node.broker.start();
  await writeFile(config, "drop-cidr: []\n");
  process.kill(node.broker.pid(), "SIGHUP");
  await expect.poll(() => dropped(node)).toEqual([SUBNET]);
});

test("what 0.2.0 has opened stays open, and is named", async () => {
  await using stack = new AsyncDisposableStack();
  const { node, state } = await nodeOf(stack, "a7482ab1");
  await writeFile(state("vm-network-mtu"), "none\n");
  await node.broker.start();
  expect(await dropped(node)).toEqual([FIRST]);
  expect(await node.cocoonNet("status")).toContain(`${SECOND} is not blocked`);
  expect((await node.tryCocoonNet("config", "check")).stderr).toContain(`${SECOND} is not blocked`);
});

test("a flag that differs from pool.json is named", async () => {
  await using node = await startNode({ daemon: ["--dns", "192.0.2.53"] });
  await followRemedy(node, "settings/differs-at-start", {
    first: () => editPool(node, { dnsServers: ["192.0.2.53"] }),
  });
});
