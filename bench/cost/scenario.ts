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

interface Step {
  readonly phases: readonly Phase[];
  play(stage: Stage): Promise<void>;
}

/** An unobserved broker serves so many VMs and is killed. The steps begin when the observed one has started. */
const afterRestart =
  (pool: readonly string[], count: number, steps: readonly Step[]): Scenario =>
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
    const stage: Stage = {
      broker,
      clients,
      netns: net.pods.path,
      end,
      plug: (taps) => plugInto(broker, taps),
    };
    for (const step of steps) await step.play(stage);
    return { intervals, threads: broker.threads };
  };

const START: Step = {
  phases: ["start"],
  play: ({ end }) => end("start"),
};

const LONE_VMS: Step = {
  phases: ["tap", "lone", "after"],
  async play({ broker, clients, end, plug }) {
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
  },
};

const IDLE: Step = {
  phases: ["idle"],
  async play({ broker, end }) {
    await broker.advance(10_000);
    await end();
    await broker.advance(60_000);
    await end("idle");
  },
};

const STORM: Step = {
  phases: ["storm"],
  async play({ broker, clients, end, plug }) {
    const storm = await plug(FULL_NODE);
    await end();
    await clients.lease(broker, storm);
    await end("storm", FULL_NODE);
    await broker.advance(AFTER_MS);
  },
};

const ATTACHES: Step = {
  phases: ["attach", "attached"],
  async play({ broker, clients, end, plug }) {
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
  },
};

const ADDS: Step = {
  phases: ["add"],
  async play({ broker, clients, netns, end }) {
    for (let repeat = 0; repeat < REPEATS; repeat++) {
      await end();
      await clients.addPod(broker, netns);
      await end("add");
      await broker.advance(BOOT_MS);
    }
  },
};

/** Every address is leased to a deleted VM. */
const REUSES: Step = {
  phases: ["reuse"],
  async play({ broker, clients, end, plug }) {
    await broker.whileBlocked(() => clients.deleteAll());
    await broker.advance(5_000);
    for (const vm of await plug(REPEATS)) {
      await end();
      await clients.lease(broker, [vm]);
      await end("reuse");
      await broker.advance(BOOT_MS);
    }
  },
};

const REATTACHES: Step = {
  phases: ["reattach"],
  async play({ broker, clients, end, plug }) {
    for (const vm of await plug(REPEATS)) {
      await end();
      if (!(await clients.attach(broker, vm))) break;
      await end("reattach");
      await broker.advance(BOOT_MS);
    }
  },
};

const NODES = [
  { pool: LARGE_POOL, vms: FULL_NODE, steps: [START, LONE_VMS, IDLE, STORM, ATTACHES, ADDS] },
  { pool: SMALL_POOL, vms: SMALL_POOL_SIZE, steps: [REUSES, REATTACHES] },
];

/** Each scenario ends after the last of these phases. Earlier steps are played too, so that a phase's count stays the same. */
export const scenariosOf = (wanted: readonly string[]): Scenario[] =>
  NODES.flatMap(({ pool, vms, steps }) => {
    const last = steps.findLastIndex(({ phases }) => phases.some((one) => wanted.includes(one)));
    return last < 0 ? [] : [afterRestart(pool, vms, steps.slice(0, last + 1))];
  });
