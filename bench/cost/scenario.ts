// The work that is counted: on a node with running VMs, and on a node whose pool has wrapped.

import { uptime } from "node:os";
import { namespaces } from "#test/kit/namespaces.ts";
import { layOutNode } from "#test/kit/node.ts";
import { Clients, type Vm } from "./clients.ts";
import { DrivenBroker, type Instrument } from "./driven-broker.ts";

const LARGE_POOL = ["--subnet", "10.88.0.0/21", "--pool-size", "2000"];
const SMALL_POOL = ["--subnet", "10.88.0.0/24"];
const SMALL_POOL_SIZE = 253;
/** The VMs that run at the restart, and those of the storm. */
const FULL_NODE = 140;
/** A lone VM, an ADD and an attach are repeated, because some repeats coincide with periodic work. */
const REPEATS = 7;
/** From a VM's tap to its DISCOVER, and from its ACK to the end of the work that follows. */
const BOOT_MS = 500;
const AFTER_MS = 1_500;
/** These would make the kernel report changes of IPv6 addresses in real time. */
const QUIET_IPV6 = ["accept_dad", "router_solicitations"].map(
  (name) => `net.ipv6.conf.default.${name}=0`,
);
/** Even without spanning tree, the bridge reports each port again when its forward delay of 15 real seconds has passed. */
const NO_DELAY = ["type", "bridge", "forward_delay", "0"];

export const PHASES = {
  start: "a start with 140 VMs",
  idle: "an idle minute",
  tap: "a lone VM: its tap",
  lone: "a lone VM: DISCOVER to ACK",
  after: "a lone VM: 1.5 s after the ACK",
  storm: "a VM in a storm of 140",
  attach: "`vm attach`",
  attached: "an attached VM: DISCOVER to ACK",
  add: "a CNI ADD",
  reuse: "a lone VM on a wrapped /24: DISCOVER to ACK",
  reattach: "`vm attach` on a wrapped /24",
};
export type Phase = keyof typeof PHASES;

/** The work between two marks. It is not reported if it has no phase. */
export interface Interval {
  readonly phase: Phase | undefined;
  /** How many VMs share its cost. */
  readonly shares: number;
}

export interface Played {
  readonly intervals: readonly Interval[];
  /** The IDs of the broker's threads. */
  readonly threads: readonly string[];
}

export type Scenario = (dist: string, folder: string, instrument: Instrument) => Promise<Played>;

/** The observed broker and its clients. */
interface Stage {
  readonly broker: DrivenBroker;
  readonly clients: Clients;
  /** The namespace of the pods. */
  readonly netns: string;
  /** Ends an interval. */
  readonly end: (phase?: Phase, shares?: number) => Promise<void>;
  /** Creates taps, and lets their VMs boot. */
  readonly plug: (count: number) => Promise<Vm[]>;
}

/** An unobserved broker serves so many VMs and is killed. `act` begins when the observed one has started. */
const afterRestart =
  (pool: readonly string[], count: number, act: (stage: Stage) => Promise<void>): Scenario =>
  async (dist, folder, instrument) => {
    await using net = await namespaces("node", "pods");
    const node = await layOutNode({ namespace: net.node, folder, dist });
    await net.node.exec(["sysctl", "--quiet", "--ignore", "--write", ...QUIET_IPV6]);
    const platform = ["--platform", "local", "--node-name", "bench"];
    await node.cocoonNet("adopt", ...platform, ...pool, "--manage-iptables");
    await using clients = new Clients(node);
    const plugInto = async (broker: DrivenBroker, taps: number): Promise<Vm[]> => {
      const vms = await broker.whileBlocked(() => clients.plug(taps));
      await broker.advance(BOOT_MS);
      return vms;
    };

    const origin = { wall: Date.now(), boot: Math.floor(uptime() * 1_000) };
    await using killed = await DrivenBroker.start(node, dist, origin);
    await killed.whileBlocked(() => net.node.exec(["ip", "link", "set", node.bridge, ...NO_DELAY]));
    await clients.lease(killed, await plugInto(killed, count));
    await killed.advance(AFTER_MS);
    await killed[Symbol.asyncDispose]();

    await using broker = await DrivenBroker.start(node, dist, killed.clocks, instrument);
    const intervals: Interval[] = [];
    const end: Stage["end"] = async (phase, shares = 1) => {
      await broker.mark();
      intervals.push({ phase, shares });
    };
    await act({
      broker,
      clients,
      netns: net.pods.path,
      end,
      plug: (taps) => plugInto(broker, taps),
    });
    return { intervals, threads: broker.threads };
  };

async function busyNode({ broker, clients, netns, end, plug }: Stage): Promise<void> {
  await end("start");
  await clients.lease(broker, await plug(1));
  await broker.advance(5_000);
  await end();

  for (let repeat = 0; repeat < REPEATS; repeat++) {
    const vms = await plug(1);
    await end("tap");
    await clients.lease(broker, vms);
    await end("lone");
    await broker.advance(AFTER_MS);
    await end("after");
  }
  await broker.advance(10_000);
  await end();
  await broker.advance(60_000);
  await end("idle");

  const storm = await plug(FULL_NODE);
  await end();
  await clients.lease(broker, storm);
  await end("storm", FULL_NODE);
  await broker.advance(AFTER_MS);

  for (const vm of await plug(REPEATS)) {
    await end();
    if (!(await clients.attach(broker, vm))) break;
    await end("attach");
    await broker.advance(BOOT_MS);
    await end();
    await clients.lease(broker, [vm]);
    await end("attached");
    await broker.advance(BOOT_MS);
  }
  for (let repeat = 0; repeat < REPEATS; repeat++) {
    await end();
    await clients.addPod(broker, netns);
    await end("add");
    await broker.advance(BOOT_MS);
  }
}

/** Every address is leased to a deleted VM. */
async function wrappedPool({ broker, clients, end, plug }: Stage): Promise<void> {
  await broker.whileBlocked(() => clients.deleteAll());
  await broker.advance(5_000);
  for (const vm of await plug(REPEATS)) {
    await end();
    await clients.lease(broker, [vm]);
    await end("reuse");
    await broker.advance(BOOT_MS);
  }
  for (const vm of await plug(REPEATS)) {
    await end();
    if (!(await clients.attach(broker, vm))) break;
    await end("reattach");
    await broker.advance(BOOT_MS);
  }
}

export const SCENARIOS: readonly Scenario[] = [
  afterRestart(LARGE_POOL, FULL_NODE, busyNode),
  afterRestart(SMALL_POOL, SMALL_POOL_SIZE, wrappedPool),
];
