// Routes and moves between nodes without a cloud.

import { setTimeout as delay } from "node:timers/promises";
import { parsePrefix } from "#core/address/prefix.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { Keys } from "#cluster/keys.ts";
import { NODES } from "#bench/fleet.ts";
import { residentMemory } from "#bench/processor.ts";
import { OURS, type Row, type Subject, atMost } from "#bench/row.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { addPod, addressOf } from "#test/e2e/runtime.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { type RunningVm, runVm } from "#test/kit/running-vm.ts";
import { WAIT_LIMIT_MS, waitFor } from "#test/kit/wait-for.ts";

const OUTAGE = "outage, ms";
const LONGEST = "longest outage, ms";
const ROUTED = "until it is routed, ms";
const MEMORY = "added memory, MiB";
const WRITES = "idle writes";
/** A broker collects its garbage at most a minute after its last work. */
const REST: Millis = 90 * SECOND;
/** Two keys each, and etcd takes 128 operations. */
const BATCH = 50;
const EVACUATED = 100;

/** A VM goes back and forth between two nodes that are not its home, and pings a pod of the third. */
async function migrations(dist: string): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const { nodes } = undo.use(
    await localCluster("etcd", [[], ["--follow"], ["--follow"]], { dist }),
  );
  const { pod: namespace } = undo.use(await namespaces("pod"));
  const pod = addressOf(await addPod(nodes[0]!, { id: "pod", namespace }));
  const vm = undo.use(await runVm(nodes[0]!, mac(1)));
  await vm.reaches(pod);
  let count = 0;
  const kept = undo.move();
  return {
    async sample() {
      await delay(2 * SECOND);
      const old = vm.resumeOn(nodes[1 + (count++ % 2)]!);
      await vm.reaches(pod, 100);
      const begun = performance.now();
      old[Symbol.dispose]();
      if (!(await vm.reaches(pod))) throw new Error("the VM's address did not follow it");
      return { [OUTAGE]: performance.now() - begun };
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** All VMs of a node leave it in the same instant, and later come back. They ping a pod of a third node. */
async function evacuations(dist: string): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const { nodes } = undo.use(
    await localCluster("etcd", [["--follow"], ["--follow"], []], { dist }),
  );
  const [home, other] = [nodes[0]!, nodes[1]!];
  const { pod: namespace } = undo.use(await namespaces("pod"));
  const pod = addressOf(await addPod(nodes[2]!, { id: "pod", namespace }));
  const vms: RunningVm[] = [];
  for (let count = 1; count <= EVACUATED; count++) {
    await home.broker.ask("PUT", `/v1/vms/vm-${count}`, { macs: [mac(count)] });
    vms.push(undo.use(await runVm(home, mac(count))));
  }
  await reachAll();

  /** One VM pings at a time, so that the measurement takes no processor from the brokers. */
  async function reachAll(): Promise<void> {
    for (const vm of vms)
      if (!(await vm.reaches(pod))) throw new Error(`${vm.ip} did not follow its VM`);
  }

  async function evacuate(from: LocalNode, to: LocalNode): Promise<Millis> {
    await delay(5 * SECOND);
    // Closing a tap takes the kernel many milliseconds. A group of them is deleted in one step.
    const listed = await from.namespace.exec(["ip", "-j", "link", "show", "master", from.bridge]);
    const taps: { ifname: string }[] = JSON.parse(listed);
    const input = taps.map(({ ifname }) => `link set ${ifname} group 7\n`).join("");
    await from.namespace.exec(["ip", "-batch", "-"], { input });
    using old = new DisposableStack();
    for (const vm of vms) old.use(vm.resumeOn(to));
    await delay(SECOND);
    const begun = performance.now();
    await Promise.all([from.namespace.exec(["ip", "link", "delete", "group", "7"]), reachAll()]);
    return performance.now() - begun;
  }

  const kept = undo.move();
  return {
    async sample() {
      const [away, back] = [await evacuate(home, other), await evacuate(other, home)];
      return { [LONGEST]: Math.max(away, back), "away, ms": away, "back, ms": back };
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** One real broker. The other nodes are the keys that it follows: their blocks and addresses. A second broker has a cluster to itself. */
async function manyPeers(dist: string): Promise<Subject> {
  await using undo = new AsyncDisposableStack();
  const parent = "10.64.0.0/13";
  const start = async () => undo.use(await localCluster("etcd", [["--follow"]], { dist, parent }));
  const { nodes, site, store } = await start();
  const control = (await start()).nodes[0]!.broker;
  const { namespace, broker } = nodes[0]!;
  const own = JSON.parse(await nodes[0]!.cocoonNet("nodes", "-o", "json"))[0].subnets[0];
  await namespace.exec(["ip", "address", "add", "172.16.255.254/16", "dev", "eth0"]);
  const keys = new Keys();
  const blocks = Array.from(
    { length: 2_048 },
    (_, at) => `10.${64 + (at >> 8)}.${at & 255}.0/24`,
  ).filter((block) => block !== own);
  const etcdctl = (words: string[], input = "") =>
    site.exec(
      ["env", "ETCDCTL_API=3", "etcdctl", "--endpoints", new URL(store.url).host, ...words],
      { input },
    );
  const revision = async () =>
    JSON.parse(await etcdctl(["get", "/", "-w", "json"])).header.revision;
  const put = (key: string, value: object) =>
    `put ${key} ${JSON.stringify(JSON.stringify(value))}\n`;
  let count = 0;
  const join = (many: number) => {
    const puts = Array.from({ length: many }, () => {
      const [node, block] = [`peer-${count}`, parsePrefix(blocks[count]!)!];
      const address = `172.16.${count >> 7}.${(count++ & 127) + 1}`;
      return (
        put(keys.block(block), { node, epoch: 1 }) + put(keys.peers(node), { epoch: 1, address })
      );
    });
    return etcdctl(["txn"], `\n${puts.join("")}\n\n`);
  };
  while (count < NODES) await join(BATCH);
  const routes = () => namespace.exec(["ip", "route", "show", "proto", "204"]);
  await waitFor(async () => (await routes()).split(" via ").length > NODES, { what: "the routes" });
  const before = await revision();
  await delay(REST);
  const atRest = {
    [MEMORY]: residentMemory(broker.pid()) - residentMemory(control.pid()),
    [WRITES]: (await revision()) - before,
  };
  const monitor = undo.use(namespace.spawn(["ip", "monitor", "route"]));
  const kept = undo.move();
  return {
    async sample() {
      await delay(SECOND);
      const [block, begun] = [blocks[count]!, performance.now()];
      await join(1);
      while (!monitor.stdout().includes(block)) {
        if (performance.now() - begun > WAIT_LIMIT_MS) throw new Error(`${block} is not routed`);
        await delay(2);
      }
      return { [ROUTED]: performance.now() - begun, ...atRest };
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

export const moveRows: readonly Row[] = [
  {
    name: "migration",
    title: "A VM migrates on `local`",
    rounds: 9,
    ours: migrations,
    peers: {},
    goals: { "its traffic flows again": atMost(200, "ms", (of) => of(OURS, OUTAGE)) },
  },
  {
    name: "evacuation",
    title: `${EVACUATED} VMs migrate at once`,
    rounds: 5,
    ours: evacuations,
    peers: {},
    goals: { "all have traffic again": atMost(2_000, "ms", (of) => of(OURS, LONGEST)) },
  },
  {
    name: "new-peer",
    title: `A node joins ${NODES.toLocaleString("en")} others`,
    rounds: 9,
    ours: manyPeers,
    peers: {},
    goals: {
      "its block is routed": atMost(1_000, "ms", (of) => of(OURS, ROUTED)),
      "memory for the routes": atMost(10, "MiB", (of) => of(OURS, MEMORY)),
      "writes at rest": atMost(0, "revisions", (of) => of(OURS, WRITES)),
    },
  },
];
