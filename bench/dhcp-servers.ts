// The DHCP servers that compete: each in a namespace of its own, on a bridge of its own, with the VMs that it has served.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { addBridge, namespaces } from "#test/kit/namespaces.ts";
import type { Running } from "#test/kit/process.ts";
import { openTap } from "#test/kit/tap.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { Vms } from "./generator.ts";
import {
  BRIDGE,
  type BenchNode,
  type BenchNodeOptions,
  type BenchPool,
  GATEWAY,
  LARGE_POOL,
  startNode,
} from "./node.ts";
import { startPostgres } from "./postgres.ts";

/** The VMs that a warm server has served before it is measured. */
export const FULL_NODE = 140;
const KEA_SCHEMA = "/usr/share/kea/scripts/pgsql/dhcpdb_create.pgsql";

export interface DhcpServer extends AsyncDisposable {
  /** Every process that takes part in an answer. */
  pids(): readonly number[];
  readonly vms: Vms;
  /** SIGKILL, and waits for its end. */
  kill(): Promise<void>;
  /** Again, with the leases that it had. */
  start(): Promise<void>;
}

/** The product as built in a folder. */
export async function startOurs(
  options: BenchNodeOptions,
  served = FULL_NODE,
): Promise<DhcpServer & { readonly node: BenchNode }> {
  await using undo = new AsyncDisposableStack();
  const node = undo.use(await startNode(options));
  const vms = undo.use(new Vms(node.namespace, { isolate: false }));
  if (served > 0) await vms.fill(served);
  const kept = undo.move();
  return {
    node,
    pids: () => [node.broker.pid()],
    vms,
    kill: () => node.broker.kill(),
    start: () => node.broker.start(),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** What serves {@link BRIDGE}, with its files in a folder of its own. */
interface Service {
  readonly command: readonly string[];
  /** Processes on which it relies. */
  readonly behind?: () => readonly number[];
}
type Prepare = (folder: string, pool: BenchPool, undo: AsyncDisposableStack) => Promise<Service>;

const startOther =
  (prepare: Prepare) =>
  async (served = FULL_NODE, pool = LARGE_POOL): Promise<DhcpServer> => {
    await using undo = new AsyncDisposableStack();
    const { path: folder } = undo.use(await temporaryFolder());
    const net = undo.use(await namespaces("node"));
    await addBridge(net.node, BRIDGE, pool.subnet.replace(/^[^/]+/, GATEWAY));
    // The bridge keeps its MAC when ports go, and has a carrier when the server starts.
    await net.node.exec(["ip", "link", "set", BRIDGE, "address", "02:cc:00:00:00:01"]);
    undo.use(openTap({ namespace: net.node, bridge: BRIDGE }));
    await waitFor(
      async () => (await net.node.exec(["ip", "link", "show", BRIDGE])).includes("state UP"),
      { what: "the bridge's carrier" },
    );
    const vms = undo.use(new Vms(net.node, { isolate: true }));
    const { command, behind = () => [] } = await prepare(folder, pool, undo);
    const env = { KEA_PIDFILE_DIR: folder, KEA_LOCKFILE_DIR: folder };
    const spawn = (): Running => net.node.spawn(command, { env });
    let server = spawn();
    const kill = (): PromiseLike<void> => server[Symbol.asyncDispose]();
    undo.defer(kill);
    if (served > 0) await vms.fill(served);
    const kept = undo.move();
    return {
      pids: () => [server.pid, ...behind()],
      vms,
      kill: async () => kill(),
      start: async () => void (server = spawn()),
      [Symbol.asyncDispose]: () => kept.disposeAsync(),
    };
  };

export const startDnsmasq = startOther(async (folder, pool) => ({
  command: [
    "dnsmasq",
    "--keep-in-foreground",
    "--conf-file=/dev/null",
    "--pid-file=",
    "--user=root",
    "--port=0",
    `--interface=${BRIDGE}`,
    `--dhcp-range=${pool.first},${pool.last},24h`,
    `--dhcp-leasefile=${join(folder, "leases")}`,
    "--dhcp-lease-max=131072",
    "--dhcp-authoritative",
    "--no-ping",
    "--quiet-dhcp",
  ],
}));

export const startKea = startOther(async (folder, pool) => {
  const file = { type: "memfile", persist: true, "lfc-interval": 3_600 };
  return { command: await keaCommand(folder, pool, { ...file, name: join(folder, "leases.csv") }) };
});

/** Its leases are on disk before it answers, as ours are. */
export const startKeaWithPostgres = startOther(async (folder, pool, undo) => {
  const postgres = undo.use(await startPostgres(KEA_SCHEMA));
  const base = { type: "postgresql", host: postgres.folder, name: "postgres", user: "postgres" };
  return { command: await keaCommand(folder, pool, base), behind: () => postgres.pids() };
});

async function keaCommand(
  folder: string,
  { subnet, first, last }: BenchPool,
  leases: Readonly<Record<string, unknown>>,
): Promise<string[]> {
  const committed = JSON.parse(await readFile(join(import.meta.dirname, "kea-dhcp4.json"), "utf8"));
  const subnet4 = [
    { ...committed.Dhcp4.subnet4[0], subnet, pools: [{ pool: `${first} - ${last}` }] },
  ];
  const conf = { Dhcp4: { ...committed.Dhcp4, subnet4, "lease-database": leases } };
  const path = join(folder, "kea.json");
  await writeFile(path, JSON.stringify(conf));
  return ["kea-dhcp4", "-c", path];
}
