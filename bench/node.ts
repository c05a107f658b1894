// A node of the product for a benchmark: its own namespaces and folder, a /15 of addresses, the built broker.

import { join } from "node:path";
import { type BrokerProcess, startBroker } from "#test/kit/broker-process.ts";
import { type NetworkNamespace, namespaces } from "#test/kit/namespaces.ts";
import { layOutNode } from "#test/kit/node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

/** Large enough that no row runs out of addresses. */
export const SUBNET = "10.90.0.0/15";
export const GATEWAY = "10.90.0.1";
export const BRIDGE = "cni0";

/** The addresses that a DHCP server allocates. */
export interface BenchPool {
  readonly subnet: string;
  readonly first: string;
  readonly last: string;
}
export const LARGE_POOL: BenchPool = { subnet: SUBNET, first: "10.90.0.2", last: "10.91.255.254" };
export const SMALL_POOL: BenchPool = { ...LARGE_POOL, subnet: "10.90.0.0/24", last: "10.90.0.254" };

export interface BenchNode extends AsyncDisposable {
  readonly broker: BrokerProcess;
  readonly namespace: NetworkNamespace;
  /** Where the containers of the benchmark say they live. */
  readonly containers: NetworkNamespace;
  readonly folder: string;
  readonly spool: string;
  /** The configuration that a runtime would give the plugin. */
  readonly conf: string;
  /** The plugin's part of it. */
  readonly ipam: Readonly<Record<string, unknown>>;
}

export interface BenchNodeOptions {
  /** Folder of the build that is measured; this checkout's when absent. */
  readonly dist?: string;
  /** A command that becomes the broker, its words behind it. */
  readonly under?: readonly string[];
  readonly subnet?: string;
  readonly ipv6Prefix?: string | undefined;
}

/** Adopts and starts; disposing ends and removes all. */
export async function startNode(options: BenchNodeOptions = {}): Promise<BenchNode> {
  await using undo = new AsyncDisposableStack();
  const { path: folder } = undo.use(await temporaryFolder());
  const net = undo.use(await namespaces("node", "pods"));
  const node = await layOutNode({
    ...options,
    namespace: net.node,
    folder,
    bridge: BRIDGE,
  });
  const { subnet = SUBNET } = options;
  const platform = ["--platform", "local", "--subnet", subnet, "--node-name", "bench"];
  // A node that `init` sets up manages its firewall rules.
  const prefix = options.ipv6Prefix === undefined ? [] : ["--ipv6-prefix", options.ipv6Prefix];
  await node.cocoonNet("adopt", ...platform, ...prefix, "--manage-iptables");
  const command = [...(options.under ?? []), ...node.command];
  const broker = undo.use(await startBroker({ ...node, command }));
  const { socket, state } = node.paths;
  const spool = join(state, "spool");
  const ipam = { type: "cocoon-ipam", socket, spool };
  const kept = undo.move();
  return {
    broker,
    namespace: net.node,
    containers: net.pods,
    folder,
    spool,
    conf: JSON.stringify({ cniVersion: "1.0.0", name: "bench", type: "bridge", ipam }),
    ipam,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** Attaches a VM as its manager would, and returns its address. */
export async function attachVm({ broker }: BenchNode, port: string, mac: string): Promise<string> {
  const path = `/v1/vms/vm-${mac.replaceAll(":", "")}/ports/${port}`;
  const { body } = await broker.ask("PUT", path, { mac });
  if (typeof body === "object" && body !== null && "ip" in body) return String(body.ip);
  throw new Error(`PUT ${path}: ${JSON.stringify(body)}`);
}
