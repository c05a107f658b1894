// Nodes on one LAN, each running a chosen build with default settings, and optionally a central store.

import { mkdir, readFile, rename, symlink } from "node:fs/promises";
import { join } from "node:path";
import { askSocket, startBroker } from "#test/kit/broker-process.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type NetworkNamespace, addRouter, joinByVeth, namespaces } from "#test/kit/namespaces.ts";
import { ROUTER_IP, layOutNode } from "#test/kit/node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { type Pod, addPod, addressOf } from "#test/e2e/runtime.ts";

export type Site = Awaited<ReturnType<typeof openSite>>;
export type SiteNode = Awaited<ReturnType<typeof addNode>>;

/** `stack` disposes of everything that the site starts. `backend` is `etcd` or `redis`. */
export async function openSite(stack: AsyncDisposableStack, backend?: string) {
  const folder = stack.use(await temporaryFolder()).path;
  const { lan } = stack.use(await namespaces("lan"));
  await addRouter(lan, "lan", `${ROUTER_IP}/24`);
  const store = stack.use(await centralServers[backend ?? ""]?.({ namespace: lan, ip: ROUTER_IP }));
  return { stack, folder, lan, store };
}

async function namespaceOf({ stack }: Site, name: string): Promise<NetworkNamespace> {
  return stack.use(await namespaces(name))[name]!;
}

/** A node without a pool. Its command and plugin are those of `build` until `install` names another. */
export async function addNode(site: Site, number: number, build: string) {
  const name = `node-${number}`;
  const namespace = await namespaceOf(site, name);
  await joinByVeth({ namespace: site.lan, link: name, bridge: "lan" }, { namespace, link: "eth0" });
  await namespace.exec(["ip", "addr", "add", `192.0.2.${10 + number}/24`, "dev", "eth0"]);
  await namespace.exec(["ip", "route", "add", "default", "via", ROUTER_IP]);
  const folder = join(site.folder, name);
  const dist = join(folder, "dist");
  const install = async (target: string) => {
    await symlink(target, `${dist}.new`);
    await rename(`${dist}.new`, dist);
  };
  await mkdir(folder);
  await install(build);
  const server = join(folder, "serve.sock");
  const env = {
    COCOON_NET_PLATFORM: "local",
    COCOON_NET_NODE_NAME: name,
    COCOON_NET_SERVE_SOCKET: server,
    COCOON_NET_SERVER: server,
    ...(site.store && { COCOON_NET_STORE: site.store.url }),
  };
  const node = await layOutNode({ namespace, folder, dist, env });
  return {
    ...node,
    name,
    install,
    /** The parsed output of a command line, whatever its exit code. */
    async json(line: string) {
      const { stdout, stderr } = await node.tryCocoonNet(...line.split(" "), "-o", "json");
      if (stdout === "") throw new Error(`cocoon-net ${line}: ${stderr}`);
      return JSON.parse(stdout);
    },
    stateFile: async (file: string) =>
      JSON.parse(await readFile(join(node.paths.state, file), "utf8")),
    async startBroker() {
      return {
        broker: site.stack.use(await startBroker(node)),
        vms: site.stack.use(openVms(node)),
      };
    },
    async startServer() {
      const process = site.stack.use(node.startCocoonNet("serve"));
      const isReady = async () => {
        if (process.exit()) throw new Error(`serve ended: ${process.stderr()}`);
        return (await askSocket(server, "GET", "/readyz").catch(() => undefined))?.status === 200;
      };
      await waitFor(isReady, { what: "cocoon-net serve" });
      return { stop: () => process.stop(), get: (path: string) => askSocket(server, "GET", path) };
    },
    async addPod(id: string, ipam: object = {}) {
      const pod: Pod = { id, namespace: await namespaceOf(site, id), ipam };
      return { ...pod, ip: addressOf(await addPod(node, pod)) };
    },
  };
}

/** Creates the pool `main` on the node's server. */
export async function applyPool({ namespace, command, env }: SiteNode): Promise<void> {
  const input = JSON.stringify({
    apiVersion: "ipam.cocoonstack.io/v1alpha1",
    kind: "IPPool",
    metadata: { name: "main" },
    spec: { cidr: "10.200.0.0/16" },
  });
  await namespace.exec([command[0]!, "apply", "-f", "-"], { env, input });
}
