// A whole node for one test: its pool given or adopted, its broker serving, asked through its socket and its commands.
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ipFromNumber } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import { type LeaseAnswer, leasesAnswer, statusAnswer } from "#api/contract.ts";
import type { StatusAnswer } from "#api/contract.ts";
import { startBroker, type BrokerProcess } from "./broker-process.ts";
import { type Vms, openVms } from "./guest-wire.ts";
import { joinByVeth, namespaces, type NetworkNamespace } from "./namespaces.ts";
import { joinUplink, layOutNode, type Node } from "./node.ts";
import { temporaryFolder } from "./temporary-folder.ts";
import { waitFor } from "./wait-for.ts";

export const CONTAINER_CONFLIST = "29-cocoon-net.conflist";
export const GUEST_CONFLIST = "30-cocoon-dhcp.conflist";
export const SUBNET = "10.94.0.0/24";
export const GATEWAY = "10.94.0.1";
/** Not the usual 1500, so that a size that is merely usual does not pass for the right one. */
export const MTU = 1460;

export type ServingSetting = {
  /** SUBNET when absent; its first address is the gateway. */
  subnet?: string;
  /** The whole of pool.json, in the place of {@link poolFile}. */
  pool?: Readonly<Record<string, unknown>>;
  /** Further flags of `adopt`, which writes pool.json then. */
  adopt?: readonly string[];
  /** Further flags of `daemon`. */
  daemon?: readonly string[];
  /** What is run in the place of `cocoon-net daemon`. */
  command?: readonly string[];
  /** Further variables of every command. */
  env?: Record<string, string>;
  bridge?: string;
  /** Done to the node before it has a pool; what is deferred happens at its end. */
  prepare?: (node: Node, undo: AsyncDisposableStack) => Promise<void>;
};

export type Guest = { readonly namespace: NetworkNamespace; readonly mac: string };

export type ServingNode = AsyncDisposable &
  Node & {
    readonly uplink: NetworkNamespace;
    readonly broker: BrokerProcess;
    /** Simulated VMs, each on its own tap. */
    readonly vms: Vms;
    /** A namespace with eth0 on the bridge, as a guest's network card. */
    plugGuest(name: string, mac: string): Promise<Guest>;
    leases(): Promise<LeaseAnswer[]>;
    /** The lease of an address; undefined when it is free. */
    lease(ip: string): Promise<LeaseAnswer | undefined>;
    status(): Promise<StatusAnswer>;
    /** What the kernel says of the address's own route; empty when there is none. */
    routeOf(ip: string): Promise<string>;
  };

/** Makes namespaces and pool, starts the broker and waits until it serves. */
export async function startNode(setting: ServingSetting = {}): Promise<ServingNode> {
  await using undo = new AsyncDisposableStack();
  const { node, uplink } = undo.use(await idleNode(setting));
  const { command = node.command, daemon: flags = [] } = setting;
  const broker = undo.use(await startBroker({ ...node, command, flags }));
  // Whoever is told that the node is ready may send a pod.
  if (!(await readdir(node.paths.conflists)).includes(CONTAINER_CONFLIST))
    throw new Error(`the broker is ready without ${CONTAINER_CONFLIST}:\n${broker.logs()}`);
  const leases = async (): Promise<LeaseAnswer[]> =>
    leasesAnswer.parse((await broker.ask("GET", "/v1/leases")).body).leases;
  const vms = undo.use(openVms(node));
  let plugged = 0;
  const cleanUp = undo.move();
  return {
    ...node,
    uplink,
    broker,
    vms,
    leases,
    lease: async (ip) => (await leases()).find((lease) => lease.ip === ip),
    status: async () => statusAnswer.parse((await broker.ask("GET", "/v1/status")).body),
    routeOf: (ip) => node.namespace.exec(["ip", "-4", "route", "show", "exact", `${ip}/32`]),
    async plugGuest(name, mac) {
      plugged += 1;
      const made = cleanUp.use(await namespaces(name));
      const namespace = made[name];
      if (namespace === undefined) throw new Error(`no namespace ${name} was made`);
      await joinByVeth(
        { namespace: node.namespace, link: `guest${plugged}`, bridge: node.bridge },
        { namespace, link: "eth0", mac },
      );
      return { namespace, mac };
    },
    [Symbol.asyncDispose]: () => cleanUp.disposeAsync(),
  };
}

/** A node that has a pool and on which nothing of ours runs. */
export async function idleNode(
  setting: ServingSetting = {},
): Promise<AsyncDisposable & { node: Node; uplink: NetworkNamespace }> {
  const { subnet = SUBNET, pool, adopt, env = {}, bridge = "cni0" } = setting;
  await using undo = new AsyncDisposableStack();
  const folder = undo.use(await temporaryFolder());
  const net = undo.use(await namespaces("node", "uplink"));
  await joinUplink(net.node, net.uplink, MTU);
  const node = await layOutNode({ namespace: net.node, folder: folder.path, bridge, env });
  await setting.prepare?.(node, undo);
  if (adopt === undefined)
    await writeFile(join(node.paths.state, "pool.json"), JSON.stringify(pool ?? poolFile(subnet)));
  else {
    const usual = ["adopt", "--platform", "local", "--subnet", subnet, "--node-name", "node"];
    await node.cocoonNet(...usual, ...adopt);
  }
  const cleanUp = undo.move();
  return { node, uplink: net.uplink, [Symbol.asyncDispose]: () => cleanUp.disposeAsync() };
}

/** The address that the broker serves a subnet from: its first one. */
export function gatewayOf(subnet: string): string {
  const prefix = parsePrefix(subnet);
  if (prefix === undefined) throw new Error(`no subnet: ${subnet}`);
  return ipFromNumber(prefix.family, prefix.base + 1n);
}

/** As `adopt` leaves it on a node whose pool is the whole subnet, and whose iptables are left alone. */
export function poolFile(subnet = SUBNET): Readonly<Record<string, unknown>> {
  const gateway = gatewayOf(subnet);
  return {
    platform: "local",
    nodeName: "node",
    subnet,
    gateway,
    primaryNIC: "eth0",
    secondaryNICs: [],
    dnsServers: [gateway],
    updatedAt: "2026-01-01T00:00:00Z",
    manageIptables: false,
  };
}

/** Waits until the address has this state; `free` means that nobody holds it. */
export async function waitForState(
  node: Pick<ServingNode, "leases">,
  ip: string,
  state: LeaseAnswer["state"],
): Promise<void> {
  await waitFor(
    async () => {
      const lease = (await node.leases()).find((one) => one.ip === ip);
      return (lease?.state ?? "free") === state;
    },
    { what: `${ip} to be ${state}` },
  );
}

/** Pings until there is an answer, with packets of `size` bytes, IP header included, that must not be fragmented. */
export const pingWhole = (ip: string, size: number): readonly string[] => {
  const headers = 28;
  return ["ping", "-M", "do", "-s", String(size - headers), "-c", "1", "-w", "60", ip];
};

/** Pings until there is an answer: a link drops what it is given before the kernel has seen to its carrier. */
export const ping = (ip: string): readonly string[] => ["ping", "-c", "1", "-w", "60", ip];
