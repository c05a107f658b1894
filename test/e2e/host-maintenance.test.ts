// A host's VM migrates away, and the host is then retired.

import { expect, test } from "vitest";
import { ROUTER } from "#test/demo/site.ts";
import { dhcpClient } from "#test/demo/tenant.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { localCluster } from "#test/kit/local-cluster.ts";
import { oneOf } from "#test/kit/sweep.ts";

const MAC = "52:54:00:c0:01:01";
/** Sends a line on its one connection at each SIGUSR2. */
const SERVER = `net.createServer((peer) => {
  process.on("SIGUSR2", () => peer.write("news\\n"));
  peer.write("hello\\n");
}).listen(7000, () => console.log("listening", process.pid))`;
const node = (script: string) => [process.execPath, "-e", script];

test.each(oneOf(Object.keys(centralServers)))("%s: a host is evacuated", async (kind) => {
  await using undo = new AsyncDisposableStack();
  const { nodes, site } = undo.use(await localCluster(kind, [[], []]));
  const [one, two] = [nodes[0]!, nodes[1]!];
  const subnet = await one.route();
  await one.cocoonNet("vm", "set", "db", "--mac", MAC);
  const vm = undo.use(await dhcpClient({ ...one, mac: MAC }));
  const ip = await vm.address();

  // The router's connection survives, although the VM speaks first on its new node.
  const server = undo.use(vm.namespace.spawn(node(SERVER)));
  await expect.poll(() => server.stdout()).toContain("listening");
  const client = undo.use(site.spawn(node(`net.connect(7000, "${ip}").pipe(process.stdout)`)));
  await expect.poll(() => client.stdout()).toContain("hello");
  await one.namespace.exec(["ip", "link", "set", "guest01", "netns", two.namespace.name]);
  await two.namespace.exec(["ip", "link", "set", "guest01", "master", two.bridge, "up"]);
  await two.cocoonNet("move", ip, "--to", "node-2");
  await vm.ping(ROUTER);
  const nat = () => two.namespace.exec(["iptables", "-t", "nat", "-S"]);
  await expect.poll(nat).toContain(`-s ${subnet} ! -o cni0 -j MASQUERADE`);
  process.kill(Number(server.stdout().split(" ")[1]), "SIGUSR2");
  await expect.poll(() => client.stdout()).toContain("news");

  // A terminal gets a count, and a pipe the addresses.
  const line = `${two.command.slice(0, -1).join(" ")} nodes`;
  const shown = await two.namespace.exec(["script", "-qec", line, "/dev/null"], { env: two.env });
  expect(shown).toMatch(/node-2 .*\/24 \+1 moved /);
  expect(await two.cocoonNet("nodes")).toContain(`${ip}/32`);

  // Both commands that retire the host name the VM.
  await expect.poll(() => two.cocoonNet("leases", "--cluster")).toContain(`${ip} `);
  const row = new RegExp(`${ip} +db +node-2 +192.0.2.12`);
  expect((await one.tryCocoonNet("node", "drain", "node-1")).stderr).toMatch(row);
  await one.broker.stop();
  const forgotten = await two.tryCocoonNet("node", "forget", "node-1", "--confirm-powered-off");
  expect(forgotten).toMatchObject({ code: 0, stderr: expect.stringMatching(row) });
  const status = async () => (await two.tryCocoonNet("status")).stdout;
  await expect.poll(status).toContain(`outside hosts may not reach ${ip}`);

  // The deleted VM's address no longer pins the subnet.
  await vm[Symbol.asyncDispose]();
  await two.cocoonNet("leases", "--forget", ip);
  await expect.poll(() => two.cocoonNet("nodes")).not.toContain(`${ip}/32`);
});
