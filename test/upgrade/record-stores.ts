// Records a release's etcd and Redis fixtures: node test/upgrade/record-stores.ts COMMIT (as root)

import { writeFile } from "node:fs/promises";
import { client } from "#test/kit/client-packet.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { buildRelease } from "./releases.ts";
import { addNode, applyPool, openSite } from "./site.ts";
import { dumpStore } from "./store-dump.ts";
import { leaveMachineNetwork } from "#test/setup/own-network.ts";

leaveMachineNetwork();

const COMMANDS = [
  "cluster show",
  "nodes",
  "leases --cluster",
  "get ippool main",
  "get ipclaim shop",
];
const commit = process.argv[2] ?? "";
const build = await buildRelease(commit);

for (const backend of ["etcd", "redis"]) {
  await using stack = new AsyncDisposableStack();
  const site = await openSite(stack, backend);
  const node = await addNode(site, 1, build);
  await node.cocoonNet("cluster", "init", "--parent", "10.94.0.0/16", "--reserve", "10.94.0.0/24");
  await node.cocoonNet("adopt");
  const { broker, vms } = await node.startBroker();
  await node.addPod("web");
  await vms.boot(client(1));
  await waitFor(async () => (await node.json("leases --cluster")).leases.length === 2, {
    what: "two leases in the store",
  });
  await broker.stop();
  const server = await node.startServer();
  await applyPool(node);
  await node.json("claim main --length 28 --name shop");
  const printed: Record<string, unknown> = {};
  for (const line of COMMANDS) printed[line] = await node.json(line);
  await server.stop();
  const fixture = JSON.stringify({ printed, keys: await dumpStore(site) }, undefined, 2);
  await writeFile(new URL(`fixtures/${commit}/${backend}.json`, import.meta.url), `${fixture}\n`);
}
