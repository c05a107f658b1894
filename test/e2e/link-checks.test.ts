// Without a cloud, the other machines on the link show a clone, and the addresses that have left an old disk image.

import { randomUUID } from "node:crypto";
import { cp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Keys } from "#cluster/keys.ts";
import { ip as asIp } from "#core/address/address.ts";
import { type SiteNode, joinSite } from "#test/demo/site.ts";
import { dhcpClient } from "#test/demo/tenant.ts";
import { askSocket } from "#test/kit/broker-process.ts";
import { deleteKey } from "#test/kit/central-server.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { addPod, addressOf, callNetwork } from "./runtime.ts";

const MAC = "52:54:00:c0:01:01";

/** Starts the node's broker in a new boot, and waits for its socket. */
async function boot(undo: AsyncDisposableStack, node: SiteNode) {
  await node.namespace.attempt(["ip", "link", "del", node.bridge]);
  const bootId = join(node.folder, "boot_id");
  await writeFile(bootId, `${randomUUID()}\n`);
  const mount = 'mount --bind "$0" /proc/sys/kernel/random/boot_id; exec "$@"';
  const command = ["sh", "-ec", mount, bootId, ...node.command, "--metrics-addr", ""];
  const broker = undo.use(node.namespace.spawn(command, { env: node.env }));
  await waitFor(() => /\bserving\b/.test(broker.stdout() + broker.stderr()), { what: "the start" });
  return broker;
}

async function leaseAndStop(node: LocalNode): Promise<string> {
  await using vm = await dhcpClient({ ...node, mac: MAC });
  return await vm.address();
}

/** Returns a function that puts the image back. */
async function takeImage(node: LocalNode): Promise<() => Promise<void>> {
  const image = join(node.folder, "image");
  await node.broker.stop();
  await cp(node.paths.state, image, { recursive: true });
  await node.broker.start();
  await expect.poll(() => node.cocoonNet("nodes")).not.toMatch(/Suspect/);
  return async () => {
    await rm(node.paths.state, { recursive: true });
    await cp(image, node.paths.state, { recursive: true });
  };
}

const proxies = (node: SiteNode) => node.namespace.exec(["ip", "neighbour", "show", "proxy"]);

test("while the store is down, an old disk image allocates nothing, and a current one serves", async () => {
  await using undo = new AsyncDisposableStack();
  const { nodes, store } = undo.use(await localCluster("redis", [[], []]));
  const [home, host] = [nodes[0]!, nodes[1]!];
  const net = undo.use(await namespaces("first", "second"));
  const ip = await leaseAndStop(home);
  const putBack = await takeImage(home);
  await host.cocoonNet("move", ip, "--to", "node-2");
  await expect.poll(() => proxies(host)).toContain(`${ip} dev eth0`);
  await home.broker.stop();
  await store.kill();

  const current = await boot(undo, home);
  expect(addressOf(await addPod(home, { id: "first", namespace: net.first }))).not.toBe(ip);
  await current.stop();

  await putBack();
  await boot(undo, home);
  const second = { id: "second", namespace: net.second };
  expect((await callNetwork(home, "ADD", second)).stdout).toContain("may be an old copy");
  expect(await home.leaseOf(ip)).toBeUndefined();

  await store.start();
  await expect.poll(() => home.via(ip)).toBe("192.0.2.12");
  await callNetwork(home, "DEL", second);
  await expect
    .poll(() => askSocket(home.paths.socket, "GET", "/readyz"))
    .toMatchObject({ status: 200 });
  expect(addressOf(await addPod(home, second))).not.toBe(ip);
  expect(await host.leaseOf(ip)).toMatchObject({ mac: MAC });

  await host.broker.stop();
  await host.cocoonNet("teardown", "--yes", "--force");
  expect(await proxies(host)).toBe("");
});

test("with bgp, a node that boots without the store allocates only once it is back", async () => {
  await using undo = new AsyncDisposableStack();
  const { nodes, store } = undo.use(await localCluster("redis", [[]]));
  const node = nodes[0]!;
  const pod = { id: "pod", namespace: undo.use(await namespaces("pod")).pod };
  await node.broker.stop();
  await store.kill();
  await boot(undo, { ...node, command: [...node.command, "--bgp"] });
  expect((await callNetwork(node, "ADD", pod)).stdout).toContain("may be an old copy");

  await store.start();
  await callNetwork(node, "DEL", pod);
  await expect
    .poll(() => askSocket(node.paths.socket, "GET", "/readyz"))
    .toMatchObject({ status: 200 });
  expect((await callNetwork(node, "ADD", pod)).code).toBe(0);
});

test("an old disk image gives no new holder an address that has gone home", async () => {
  await using undo = new AsyncDisposableStack();
  const { nodes, store } = undo.use(await localCluster("redis", [[], []]));
  const [home, host] = [nodes[0]!, nodes[1]!];
  const { pod: namespace } = undo.use(await namespaces("pod"));
  const ip = (await home.route()).replace("0/24", "77");
  await host.cocoonNet("move", ip, "--to", "node-2");
  const putBack = await takeImage(host);
  await home.cocoonNet("move", ip, "--to", "node-1");
  await expect.poll(() => proxies(host)).toBe("");
  await host.broker.stop();
  await store.kill();
  await putBack();
  await boot(undo, host);
  const pod = { id: "pod", namespace };
  const asked = await callNetwork(host, "ADD", { ...pod, runtimeConfig: { ips: [ip] } });
  expect(asked.stdout).toContain(`${ip} may belong to another node`);
  await callNetwork(host, "DEL", pod);
  expect(addressOf(await addPod(host, pod))).not.toBe(ip);
});

test("an address whose key is lost does not go home while its node still serves it", async () => {
  await using undo = new AsyncDisposableStack();
  const { nodes, store, site } = undo.use(await localCluster("redis", [[], []]));
  const [home, host] = [nodes[0]!, nodes[1]!];
  const ip = await leaseAndStop(home);
  await host.cocoonNet("move", ip, "--to", "node-2");
  await expect.poll(() => proxies(host)).toContain(ip);
  await host.broker.stop();
  const keys = new Keys();
  for (const key of [keys.single(asIp(ip)), keys.pool(asIp(ip))]) await deleteKey(site, store, key);

  const refused = await home.tryCocoonNet("move", ip, "--to", "node-1");
  expect(refused.stderr).toContain("another node on the link still serves it");
  await host.plug("down");
  await home.cocoonNet("move", ip, "--to", "node-1");
});

test.each(["another", "the same"])(
  "a clone with %s MAC allocates nothing while the original's broker is stopped",
  async (kind) => {
    await using undo = new AsyncDisposableStack();
    const { nodes, store, site, folder } = undo.use(await localCluster("redis", [[]]));
    const original = nodes[0]!;
    await expect.poll(() => original.cocoonNet("nodes")).toMatch(/node-1 +Ready/);
    await original.broker.stop();
    const net = undo.use(await namespaces("clone", "pod"));
    const place = { site, namespace: net.clone, folder: join(folder, "clone"), store: store.url };
    const machine = await joinSite({ ...place, index: 2 });
    const clone = { ...machine, env: { ...machine.env, COCOON_NET_NODE_NAME: "node-1" } };
    await cp(original.paths.state, clone.paths.state, { recursive: true });
    const mac = (await original.namespace.exec(["ip", "-br", "link", "show", "eth0"])).split(
      / +/,
    )[2]!;
    if (kind === "the same") await net.clone.exec(["ip", "link", "set", "eth0", "address", mac]);
    await boot(undo, clone);
    const refused = await callNetwork(clone, "ADD", { id: "pod", namespace: net.pod });
    expect(refused.stdout).toContain(`is a clone of node node-1: the machine ${mac} has`);
    expect((await askSocket(clone.paths.socket, "GET", "/readyz")).status).toBe(503);
    const { stdout } = await clone.tryCocoonNet("doctor");
    expect(stdout).toContain("--node-name");
    expect(stdout).not.toContain("by itself");
  },
);

test("a node is not its own clone on a link that returns its frames", async () => {
  await using undo = new AsyncDisposableStack();
  const { nodes, site } = undo.use(await localCluster("redis", [[]]));
  const node = nodes[0]!;
  const { pod: namespace } = undo.use(await namespaces("pod"));
  await expect.poll(() => node.cocoonNet("nodes")).toMatch(/node-1 +Ready/);
  await node.broker.stop();
  await site.exec(["bridge", "link", "set", "dev", "port1", "hairpin", "on"]);
  await boot(undo, node);
  expect((await callNetwork(node, "ADD", { id: "pod", namespace })).code).toBe(0);
});
