// The work that is counted: a broker restarts on a node with running VMs, idles, and then serves new VMs and pods.

import { uptime } from "node:os";
import { namespaces } from "#test/kit/namespaces.ts";
import { layOutNode } from "#test/kit/node.ts";
import { Clients } from "./clients.ts";
import { DrivenBroker, type Instrument } from "./driven-broker.ts";

const POOL = ["--subnet", "10.88.0.0/21", "--pool-size", "2000"];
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

export async function play(dist: string, folder: string, instrument: Instrument): Promise<Played> {
  await using net = await namespaces("node", "pods");
  const node = await layOutNode({ namespace: net.node, folder, dist });
  await net.node.exec(["sysctl", "--quiet", "--ignore", "--write", ...QUIET_IPV6]);
  const platform = ["--platform", "local", "--node-name", "bench"];
  await node.cocoonNet("adopt", ...platform, ...POOL, "--manage-iptables");
  await using clients = new Clients(node);

  const origin = { wall: Date.now(), boot: Math.floor(uptime() * 1_000) };
  await using killed = await DrivenBroker.start(node, dist, origin);
  const running = await killed.whileBlocked(() => clients.plug(FULL_NODE));
  await killed.advance(BOOT_MS);
  await clients.lease(killed, running);
  const first = await killed.whileBlocked(() => clients.plug(1));
  await killed.advance(AFTER_MS);
  await killed[Symbol.asyncDispose]();

  await using broker = await DrivenBroker.start(node, dist, killed.clocks, instrument);
  const intervals: Interval[] = [];
  const end = async (phase?: Phase, shares = 1): Promise<void> => {
    await broker.mark();
    intervals.push({ phase, shares });
  };
  const plug = async (count: number) => {
    const vms = await broker.whileBlocked(() => clients.plug(count));
    await broker.advance(BOOT_MS);
    return vms;
  };
  await end("start");
  await clients.lease(broker, first);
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
    await clients.addPod(broker, net.pods.path);
    await end("add");
    await broker.advance(BOOT_MS);
  }
  return { intervals, threads: broker.threads };
}
