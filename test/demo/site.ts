// The place of the cluster's demo: a network with a router, and nodes on it that know nothing but where the store is.
import { dhcpClient, type Tenant } from "./tenant.ts";
import { type Container, type Containerd, startContainerd } from "#test/containerd/containerd.ts";
import { type BrokerProcess, startBroker } from "#test/kit/broker-process.ts";
import { addRouter, joinByVeth, type NetworkNamespace } from "#test/kit/namespaces.ts";
import { layOutNode, type Node } from "#test/kit/node.ts";

const LAN = "lan0";
export const ROUTER = "192.0.2.1";
const nodeIp = (index: number): string => `192.0.2.1${index}`;

/** Makes `site` the router of a network, which the store's clients reach at ROUTER. */
export async function makeNetwork(site: NetworkNamespace): Promise<void> {
  await addRouter(site, LAN, `${ROUTER}/24`);
  await site.exec(["sysctl", "-qw", "net.ipv4.ip_forward=1"]);
}

export type Setting = {
  readonly site: NetworkNamespace;
  readonly namespace: NetworkNamespace;
  readonly folder: string;
  /** From 1 to 9. */
  readonly index: number;
  readonly store: string;
  /** Folder of the build that the node runs; this checkout's when absent. */
  readonly dist?: string | undefined;
};

export type SiteNode = Node & {
  readonly name: string;
  readonly index: number;
  /** Puts its network cable in, or pulls it out. */
  plug(state: "up" | "down"): Promise<void>;
  /** Has the router send it what is for its subnet; gives the subnet. */
  route(): Promise<string>;
};

/** A machine on the network, without a subnet and with nothing of ours running. */
export async function joinSite(setting: Setting): Promise<SiteNode> {
  const { site, namespace, folder, index, store, dist } = setting;
  const port = `port${index}`;
  await joinByVeth({ namespace: site, link: port, bridge: LAN }, { namespace, link: "eth0" });
  await namespace.exec(["ip", "address", "add", `${nodeIp(index)}/24`, "dev", "eth0"]);
  await namespace.exec(["ip", "route", "add", "default", "via", ROUTER]);
  const name = `node-${index}`;
  const env = { COCOON_NET_STORE: store, COCOON_NET_NODE_NAME: name };
  const node = await layOutNode({ namespace, folder, env, ...(dist && { dist }) });
  return {
    ...node,
    name,
    index,
    plug: async (state) => void (await site.exec(["ip", "link", "set", port, state])),
    async route() {
      const { pool } = JSON.parse(await node.cocoonNet("adopt", "--dry-run", "-o", "json"));
      await site.exec(["ip", "route", "replace", pool.subnet, "via", nodeIp(index)]);
      return pool.subnet;
    },
  };
}

export type ServingNode = AsyncDisposable & {
  readonly site: SiteNode;
  readonly broker: BrokerProcess;
  /** Starts one more container and one more guest; gives their addresses. */
  addTenants(): Promise<readonly string[]>;
  /** Pings from every container and guest. */
  ping(ip: string): Promise<void>;
  removeTenants(): Promise<void>;
};

/** Starts broker and containerd. */
export async function serveOn(site: SiteNode): Promise<ServingNode> {
  await using undo = new AsyncDisposableStack();
  const { paths, index } = site;
  const broker = undo.use(await startBroker({ ...site, flags: ["--follow"] }));
  const folders = { conflists: paths.conflists, plugins: paths.plugins };
  const containerd: Containerd = undo.use(await startContainerd({ ...site, ...folders }));
  const containers: Container[] = [];
  const guests: Tenant[] = [];
  const removeTenants = async (): Promise<void> => {
    for (const container of containers.splice(0)) await container.remove();
    for (const guest of guests.splice(0)) await guest[Symbol.asyncDispose]();
  };
  undo.defer(removeTenants);
  const cleanUp = undo.move();
  return {
    site,
    broker,
    removeTenants,
    async addTenants() {
      const number = containers.length + 1;
      const mac = `52:54:00:c0:0${index}:0${number}`;
      const [container, guest] = await Promise.all([
        containerd.runContainer(`web-${index}-${number}`),
        dhcpClient({ ...site, mac }),
      ]);
      containers.push(container);
      guests.push(guest);
      return Promise.all([container.address(), guest.address()]);
    },
    async ping(ip) {
      for (const container of containers) await container.exec(["ping", "-c", "1", "-W", "10", ip]);
      for (const guest of guests) await guest.ping(ip);
    },
    [Symbol.asyncDispose]: () => cleanUp.disposeAsync(),
  };
}
