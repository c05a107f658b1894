// Task: keeps the node as it should be: looks when the kernel says that something changed, and every ten seconds.
// What guests' traffic depends on is compared every second.

import type { Family } from "#core/address/address.ts";
import type { BrokerError } from "#core/errors.ts";
import { type Millis, SECOND } from "#core/time.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import { type NodeReport, applyNode } from "#broker/node/apply.ts";
import { createContests } from "#broker/node/contests.ts";
import type { NodeNetwork } from "#broker/node/desired.ts";
import { desiredDualStack } from "#broker/node/ipv6.ts";
import { type RuleOwner, trackLostRules } from "#broker/node/lost-rules.ts";
import { type ChainName, type NodeLink, type NodePorts, portsOf } from "#broker/node/machine.ts";
import { sourceCheckKey } from "#broker/node/source-checks.ts";
import { isRepair, itemOf } from "#broker/node/step.ts";
import { type Keeper, createKeeper } from "#broker/keeper.ts";

/** The kernel says nothing about legacy iptables and sysctls. */
export const CHECK_PERIOD = 10 * SECOND;
const POLL_PERIOD = SECOND;
/** The settings without which guests have no traffic. */
const VITAL = /forward|rp_filter|proxy_arp/;
/** kube-proxy changes large tables often. Checks that follow rule changes take at most one part in this many of the time. */
const SHARE = 10;
/** The plugins that follow ours in a conflist have written their rules this long after the ADD. */
const CHAIN_TIME = 10 * SECOND;

/** One reload of firewalld empties the iptables tables several times within this time. */
const RELOAD_TIME = 5 * SECOND;

export interface NodeKeeperOptions {
  /** Asked before each check: the names of network cards may change. */
  readonly network: () => Promise<NodeNetwork>;
  readonly ports: NodePorts;
  readonly now: () => Millis;
  /** Each check that changed something, or whose problems are not those of the check before. */
  readonly onReport: (report: NodeReport) => void;
  /** The ports whose MTU is another than the bridge's, whenever they are others than before. */
  readonly otherMtu?: (ports: readonly NodeLink[], mtu: number) => Promise<void>;
  /** The programs and containers whose rules are missing since a flush, whenever that list changes. */
  readonly lostRules?: (owners: readonly RuleOwner[]) => void;
  /** The IDs of the containers that got an address since then. */
  readonly containersSince?: (time: Millis) => readonly string[];
  /** Another program has begun to undo this item again and again. `current` lists all such items for as long as that lasts. */
  readonly contested: (item: string, current: () => readonly string[]) => void;
  /** What kept a whole check from being made, for example `foreign-bridge`. */
  readonly trouble: (error: BrokerError) => void;
  /** Checks can be made again. */
  readonly recovered?: () => void;
}
export interface NodeKeeper extends Keeper {
  /** At start: throws `foreign-bridge` with nothing changed. */
  apply(): Promise<NodeReport>;
}

export function createNodeKeeper(options: NodeKeeperOptions): NodeKeeper {
  const { network, ports, trouble, recovered } = options;
  const contests = createContests(options.now, RELOAD_TIME);
  let hasDrifted = (): boolean => false;
  let backend: string | undefined;
  let ipv6Backend: string | undefined;
  let lastWanted = "";
  let lastProblems = "";
  let lastOthers = "";
  let lastLost = "[]";
  let restUntil = 0;
  let lastRead = options.now();
  const inTurn = oneAtATime();
  const lostIn = trackLostRules();

  /** Two checks at once would both delete a rule, and the second would fail. */
  const apply = (): Promise<NodeReport> => inTurn(check);

  async function check(): Promise<NodeReport> {
    const begun = performance.now();
    const wanted = await network();
    // What is to be different now was changed by nobody else.
    const text = textOf(wanted);
    const isNew = text !== lastWanted;
    lastWanted = text;
    const read = options.now();
    const sample = sampler(wanted, ports, { 4: backend, 6: ipv6Backend });
    const before = sample();
    hasDrifted = () => false;
    const report = await applyNode(wanted, ports);
    const repaired = new Set(report.made.filter(isRepair).map(itemOf));
    // A repair may be undone before a sample can be taken, so another check follows it.
    const isSettled =
      repaired.size === 0 &&
      backend === report.rules?.backend &&
      ipv6Backend === report.rules?.ipv6?.backend;
    [backend, ipv6Backend] = [report.rules?.backend, report.rules?.ipv6?.backend];
    hasDrifted = () => {
      if (!isSettled) return true;
      const { settings, rules } = sample();
      // Legacy iptables shows only whole tables, which kube-proxy changes often.
      const isDue = backend !== "legacy" || performance.now() >= restUntil;
      return settings !== before.settings || (isDue && rules !== before.rules);
    };
    for (const item of isNew ? [] : repaired)
      if (contests.repaired(item)) options.contested(item, () => contests.current());
    const problems =
      report.problems.map(({ item, error }) => `${item}: ${error.message}`).join() +
      (report.moved?.to ?? "");
    if (report.made.length > 0 || problems !== lastProblems) options.onReport(report);
    lastProblems = problems;
    const others = report.otherMtu.map(({ name, mtu }) => `${name} ${mtu}`).join();
    if (others !== lastOthers) await options.otherMtu?.(report.otherMtu, wanted.mtu);
    lastOthers = others;
    const newContainers = () => options.containersSince?.(lastRead - CHAIN_TIME) ?? [];
    const lost = report.rules === undefined ? [] : lostIn(report.rules, newContainers);
    lastRead = read;
    if (JSON.stringify(lost) !== lastLost) options.lostRules?.(lost);
    lastLost = JSON.stringify(lost);
    restUntil = begun + (performance.now() - begun) * SHARE;
    return report;
  }

  const keeper = createKeeper({
    name: "node",
    first: CHECK_PERIOD,
    period: CHECK_PERIOD,
    settle: 200,
    trouble,
    recovered,
    look: async () => void (await apply()),
  });
  async function run(signal: AbortSignal): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    using _ = ports.firewall.watch?.(() => {
      clearTimeout(timer);
      timer = setTimeout(() => keeper.touch(), Math.max(0, restUntil - performance.now())).unref();
    });
    const poll = setInterval(() => hasDrifted() && keeper.touch(), POLL_PERIOD).unref();
    await keeper.run(signal);
    clearInterval(poll);
    clearTimeout(timer);
  }
  return { ...keeper, apply, run };
}

interface Sample {
  readonly settings: string;
  readonly rules: string | undefined;
}

/** A sample that cannot be taken is empty. The next check reports the cause. */
function sampler(
  network: NodeNetwork,
  ports: NodePorts,
  backends: Readonly<Record<Family, string | undefined>>,
): () => Sample {
  const { sysctls, chains } = desiredDualStack(network);
  const sizes = ([family, own]: [Family, readonly ChainName[]]): string | undefined => {
    const backend = backends[family];
    return backend && portsOf(ports, family).firewall.sizes?.(backend, own);
  };
  const byFamily = [...Map.groupBy(chains, ({ family }) => family)];
  const keys = [
    sourceCheckKey("all"),
    ...sysctls.map(({ key }) => key).filter((key) => VITAL.test(key)),
  ];
  return () => {
    try {
      return {
        settings: keys.map((key) => ports.sysctls.read(key)).join(),
        rules: byFamily.map(sizes).join(" "),
      };
    } catch {
      return { settings: "", rules: undefined };
    }
  };
}

const textOf = (network: NodeNetwork): string =>
  JSON.stringify(network, (_key, value: unknown) =>
    typeof value === "bigint" ? String(value) : value,
  );
