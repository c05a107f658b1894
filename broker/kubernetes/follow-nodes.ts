// Task: follows the cluster's Nodes. It feeds the route controller, and stops allocation when the subnet is no longer this node's.

import { isDeepStrictEqual } from "node:util";
import type { NodeList } from "#api/kubernetes-nodes.ts";
import type { KubernetesAccess } from "#api/kubernetes-request.ts";
import type { Ip, Mac } from "#core/address/address.ts";
import { type Prefix, formatPrefix } from "#core/address/prefix.ts";
import type { PeerList } from "#core/cluster/peer-routes.ts";
import { BrokerError, toBrokerError } from "#core/errors.ts";
import { problemOf } from "#core/problems/table.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import { type Facts, type Verdict, verdictOn } from "#core/holdings/verdict.ts";
import { type NodeRecord, readNodeRecord, writeNodeRecord } from "#state/node-record.ts";
import { createKeeper } from "#broker/keeper.ts";
import { type Task, runTasks } from "#broker/task.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import { type Ipv6Options, followIpv6 } from "./follow-ipv6.ts";
import { type LostSubnet, lostSubnet, peersOf } from "./judge-nodes.ts";
import { type RangeFacts, judgeRange } from "./judge-range.ts";
import { createNodeFeed } from "./node-feed.ts";
import { reportCondition } from "./own-node.ts";

export interface FollowOptions {
  readonly access: KubernetesAccess;
  readonly name: string;
  readonly subnet: Prefix;
  readonly stateDir: string;
  readonly bootId: string;
  readonly pool: () => { readonly size: number; readonly leased: number };
  readonly ipv6: Ipv6Options;
  readonly setPeers: (peers: PeerList) => void;
  /** Asks the link of the Node's address for another machine that has the subnet's gateway. */
  readonly findHolder: (from: Ip | undefined) => Promise<Mac | undefined>;
  readonly health: Pick<Health, "warn" | "clear">;
  readonly log: Pick<Telemetry["log"], "warn" | "info">;
}

export interface NodeFollower extends Task {
  readonly facts: () => Facts;
}

const RECHECK = 10 * SECOND;
/** Between two questions to the link: while the range is in doubt, and while it is not. */
const [PROBE_IN_DOUBT, PROBE] = [5 * SECOND, MINUTE];

const WHAT: Readonly<Record<Verdict["answer"], string>> = {
  allocate: "Addresses of this node may be in use twice",
  renew: "The node accepts no new pods or VMs",
  refuse: "The node accepts no new pods or VMs, and renews no leases",
};

export async function followNodes(
  options: FollowOptions,
  starting: AbortSignal,
): Promise<NodeFollower> {
  const { access, name, stateDir, bootId, health, log } = options;
  const subnet = formatPrefix(options.subnet);
  let record = await readNodeRecord(stateDir);
  /** The pool came from a podCIDR. Only such a pool is replaced without an operator. */
  const isRecorded = (): boolean => record?.subnet === subnet;
  const takesIpv6 = isRecorded() && record?.takesIpv6 === true;
  let list: NodeList | undefined;
  let failure = "";
  let facts: RangeFacts = {
    subnet,
    lost: isRecorded() && record?.lost === true ? lostEarlier(name, subnet) : undefined,
    isConnected: false,
    wasConfirmed: isRecorded() && record?.confirmedInBoot === bootId,
    holder: "unknown",
  };
  let fault = judgeRange(facts);

  function learn(news: Partial<RangeFacts>): void {
    const before = fault;
    facts = { ...facts, ...news };
    fault = judgeRange(facts);
    if (fault === undefined) facts = { ...facts, wasConfirmed: true };
    // A Node that returns with the same range is checked like a new one.
    else if (facts.lost !== undefined) facts = { ...facts, wasConfirmed: false, holder: "unknown" };
    if (isDeepStrictEqual(fault, before)) return;
    if (fault === undefined) log.info(`${subnet} is this node's range`);
    else if (facts.lost !== undefined || facts.holder !== "unknown") log.warn(fault.why);
    keeper.touch();
    if (facts.holder === "unknown") prober.touch();
  }

  function nodesChanged(current: NodeList): void {
    [list, failure] = [current, ""];
    health.clear("kubernetes-api");
    let lost = lostSubnet(list.nodes, name, options.subnet);
    if (lost?.hasNewRange === true && !isRecorded())
      lost = {
        why: lost.why,
        next: "this pool did not come from a podCIDR: apply the manifest that installed this node, or remove cocoon-net from it (docs/kubernetes.md)",
      };
    learn({ lost, isConnected: true });
    keeper.touch();
    ipv6.touch();
  }

  async function persist(): Promise<void> {
    if (!isRecorded() && !facts.wasConfirmed) return;
    const next: NodeRecord = {
      subnet,
      ...(takesIpv6 && { takesIpv6 }),
      ...(facts.wasConfirmed && { confirmedInBoot: bootId }),
      ...(facts.lost !== undefined && facts.lost.isDisputed !== true && { lost: true }),
    };
    if (isDeepStrictEqual(next, record)) return;
    await writeNodeRecord(stateDir, next);
    record = next;
  }

  const keeper = createKeeper({
    name: "kubernetes routes",
    settle: 20,
    async look() {
      if (list === undefined) return undefined;
      options.setPeers(peersOf(list.nodes, name, ipv6.isOn));
      const isSaved = await persist().then(
        () => (health.clear("kubernetes.json"), true),
        (thrown: unknown) => (health.warn("kubernetes.json", toBrokerError(thrown).message), false),
      );
      const { lost } = facts;
      if (lost?.hasNewRange === true && isSaved && options.pool().leased === 0)
        throw new BrokerError(
          "not-ready",
          `${lost.why}; the broker restarts to take the new range`,
        );
      return lost === undefined && isSaved ? undefined : RECHECK;
    },
  });

  const prober = createKeeper({
    name: "kubernetes range",
    async look() {
      if (facts.lost === undefined)
        learn({ holder: (await options.findHolder(list?.nodes.get(name)?.address)) ?? "none" });
      return fault === undefined && facts.isConnected ? PROBE : PROBE_IN_DOUBT;
    },
    trouble: ({ message, hint }) =>
      health.warn(
        "kubernetes-range",
        problemOf("kubernetes-range", { subnet, why: message, hint }),
      ),
    recovered: () => health.clear("kubernetes-range"),
  });

  const ipv6 = followIpv6(options.ipv6, {
    own: () => (facts.lost === undefined ? list?.nodes.get(name) : undefined),
    isOnByDefault: takesIpv6,
    health,
  });

  const feed = createNodeFeed({
    access,
    changed: nodesChanged,
    mayResume: () => fault === undefined,
    failed({ message, hint }) {
      if (facts.isConnected) prober.touch();
      learn({ isConnected: false });
      if (message !== failure) log.warn(message);
      failure = message;
      health.warn("kubernetes-api", problemOf("kubernetes-api", { why: message, hint }));
    },
  });

  health.warn(
    "kubernetes-node",
    () =>
      fault &&
      problemOf("kubernetes-node", {
        what: WHAT[verdictOn({ range: fault }).answer],
        why: fault.why,
        advice: fault.next,
      }),
  );
  health.warn("kubelet", () => {
    const [maxPods, poolSize] = [list?.nodes.get(name)?.maxPods ?? 0, options.pool().size];
    return maxPods > poolSize ? problemOf("kubelet/max-pods", { maxPods, poolSize }) : undefined;
  });
  reportCondition(health, () => list?.nodes.get(name));
  // After a boot, VMs would get their old addresses before the first answer.
  if (fault !== undefined) {
    await feed.begin(starting);
    await prober.begin(starting);
    await ipv6.begin(starting);
  }
  return {
    name: "kubernetes",
    facts: () => ({ range: fault }),
    run: (signal) => runTasks([keeper, prober, ipv6, feed], signal),
  };
}

const lostEarlier = (name: string, subnet: string): LostSubnet => ({
  why: `the Node ${name} did not have ${subnet} when the API server last answered`,
  next: "check the API server and this node's kube-proxy",
});
