// Looks at the node, plans, and makes the plan so; doing it twice does nothing the second time.

import { containsIp } from "#core/address/prefix.ts";
import type { Ip } from "#core/address/address.ts";
import { toBrokerError } from "#core/errors.ts";
import { type NodeNetwork, advertisementsKey } from "./desired.ts";
import { diffNode, ruleSteps } from "./diff.ts";
import {
  closeForwarding,
  closedForwarding,
  dropsOf,
  opensForwarding,
  undroppedRanges,
} from "./dropped-ranges.ts";
import { observeRules } from "./firewall-text.ts";
import { exitNics, someGuest } from "./exits.ts";
import {
  type NodeProblem,
  dnatProblems,
  nameProblems,
  positionProblems,
} from "./forward-problems.ts";
import { mustExemptBridged, returnsViaHome } from "./nat-rules.ts";
import { ipv6Obstacle, linkLocalProblems, prefixOverlaps, readIpv6Host } from "./ipv6-host.ts";
import { desiredDualStack, ipv6ForwardingKey } from "./ipv6.ts";
import {
  NODE_TABLES,
  type NodeLink,
  type NodePorts,
  type NodeRules,
  type NodeTable,
  type TakenOver,
} from "./machine.ts";
import { type MovedUplink, movedUplink } from "./moved-uplink.ts";
import { overlapProblems } from "./overlaps.ts";
import { type Before, forget, remember } from "./remember.ts";
import { type NodeStep, itemOf, makeStep } from "./step.ts";
import { judgeBridge } from "./takeover.ts";

export interface NodeReport {
  /** What was done, in order. */
  readonly made: readonly NodeStep[];
  /** What could not be; the rest was done all the same. */
  readonly problems: readonly NodeProblem[];
  /** Nothing is forwarded from the bridge, because the rules that drop some of it are missing. */
  readonly closed: boolean;
  /** Ports of the bridge that lead into other namespaces, and were made with another MTU than it has now. */
  readonly otherMtu: readonly NodeLink[];
  readonly moved?: MovedUplink | undefined;
  /** The iptables rules before the steps. Undefined where the broker does not manage them. */
  readonly rules?: NodeRules | undefined;
}

/**
 * Throws `foreign-bridge` before anything is changed; any other failure is a problem of its one item. When the rules that drop
 * ranges cannot be written, those that stand stay, and where none stands the bridge forwards nothing.
 */
export async function applyNode(network: NodeNetwork, ports: NodePorts): Promise<NodeReport> {
  if (network.ipv6Prefix === undefined) return makeSteps(network, ports);
  const made: NodeStep[] = [];
  const error =
    ipv6Obstacle(network, ports.sysctls) ??
    (await writeIpv6Drops(network, ports, made).catch(toBrokerError));
  if (error === undefined) return makeSteps(network, ports, made);
  // IPv4 stays in service.
  const report = await makeSteps({ ...network, ipv6Prefix: undefined, refusesIpv6: true }, ports);
  const others = report.problems.filter(({ item }) => !item.startsWith("ip6tables mangle"));
  return { ...report, problems: [...others, { item: "IPv6", error }] };
}

/** The kernel cannot stop IPv6 forwarding for one interface, so the bridge gets IPv6 only once these rules stand. */
async function writeIpv6Drops(
  network: NodeNetwork,
  ports: NodePorts,
  made: NodeStep[],
): Promise<undefined> {
  if (!network.manageIptables) return;
  const ipv6 = await ports.ipv6.firewall.observe();
  const chains = desiredDualStack(network).chains.filter(({ family }) => family === 6);
  for (const step of ruleSteps(chains, { ...ipv6, ipv6 }).filter(
    (one) => dropsOf(one) === "missing",
  )) {
    remember(ports, [step], { ipv6Tables: unusedTables(ipv6) });
    await makeStep(step, ports);
    made.push(step);
  }
}

async function makeSteps(
  network: NodeNetwork,
  ports: NodePorts,
  made: NodeStep[] = [],
): Promise<NodeReport> {
  const { steps, before, otherMtu, found, rules, released, moved } = await look(network, ports);
  remember(ports, steps, before);
  const undropped = undroppedRanges(network);
  const problems: NodeProblem[] = [...found];
  if (undropped !== undefined) problems.push({ item: "dropped ranges", error: undropped });
  let closed = false;
  const make = async (step: NodeStep): Promise<void> => {
    try {
      await makeStep(step, ports);
      made.push(step);
    } catch (thrown) {
      problems.push({ item: itemOf(step), error: toBrokerError(thrown) });
      // The switch stops only IPv4.
      closed ||= dropsOf(step) === "missing" && "family" in step && step.family === 4;
    }
  };
  for (const step of steps) if (!closed || !opensForwarding(step, network.bridge)) await make(step);
  if (closed) {
    const closing = closeForwarding(network.bridge, ports.sysctls);
    if (closing.before !== closing.value) {
      remember(ports, [closing], {});
      await make(closing);
    }
    problems.push({ item: itemOf(closing), error: closedForwarding(network.bridge) });
  }
  if (made.some(restoresNat)) problems.push(...(await deleteUntranslatedFlows(network, ports)));
  forget(ports, released);
  return { made, problems, closed, otherMtu, rules, moved };
}

const restoresNat = (step: NodeStep): boolean =>
  step.step === "write-rules" && step.table === "nat" && step.change !== "remove";

/**
 * The kernel decides NAT at a flow's first packet. A flow that began without our rules stays untranslated for as long as it sends.
 * A flow that got a reply works, and stays, unless its replies depend on another node.
 */
async function deleteUntranslatedFlows(
  network: NodeNetwork,
  ports: NodePorts,
): Promise<readonly NodeProblem[]> {
  const { subnets } = desiredDualStack(network);
  const isGuest = (ip: Ip): boolean => subnets.some((subnet) => containsIp(subnet, ip));
  try {
    await ports.deleteFlows(
      (flow) =>
        flow.reply.destination === flow.original.source &&
        (flow.replied === false ? isGuest(flow.original.source) : returnsViaHome(network, flow)),
    );
    return [];
  } catch (thrown) {
    return [{ item: "flows without NAT", error: toBrokerError(thrown) }];
  }
}

async function look(
  recorded: NodeNetwork,
  ports: NodePorts,
): Promise<{
  steps: readonly NodeStep[];
  before: Before;
  otherMtu: readonly NodeLink[];
  /** Problems that no step solves. */
  found: readonly NodeProblem[];
  moved: MovedUplink | undefined;
  rules: NodeRules | undefined;
  released: Readonly<Record<string, string>>;
}> {
  const links = await ports.links.observe();
  const filters = recorded.manageIptables && recorded.subnet.family === 4;
  const sender = { bridge: recorded.bridge, guest: someGuest(recorded) };
  const exits = filters ? await exitNics(sender, links, ports.routing) : [];
  const network = { ...recorded, exitNics: exits };
  const host = await readIpv6Host(network, links, ports);
  const planned = desiredDualStack(network, host);
  const { takenOver, sysctls: earlier } = ports.memory.load();
  const needed = new Set([...planned.sysctls, ...planned.bridgeSysctls].map(({ key }) => key));
  // Earlier releases turned rp_filter off, and other traffic may rely on that until the next boot.
  const isLeftOff = (key: string): boolean =>
    key.endsWith("/rp_filter") && ports.sysctls.read(key) === "0";
  // Other programs may rely on IPv6 forwarding by now, and the host's own routes on accept_ra.
  const staysOn = (key: string): boolean =>
    key === ipv6ForwardingKey() ||
    (key.endsWith("/accept_ra") &&
      key !== advertisementsKey(network.bridge) &&
      ports.sysctls.read(key) === "2");
  const released = Object.fromEntries(
    Object.entries(earlier).filter(([key]) => !needed.has(key) && !isLeftOff(key) && !staysOn(key)),
  );
  const { bridge: name, gateway, blocks = [] } = network;
  const bridge = judgeBridge({
    links,
    bridge: name,
    gateway,
    gateways: blocks.map((block) => block.gateway),
    ...(takenOver === undefined ? {} : { takenOver: takenOver.index }),
  });
  if (bridge.kind === "foreign") throw bridge.error;
  const master = bridge.kind === "absent" ? undefined : bridge.link.index;
  const rules = planned.chains.length === 0 ? undefined : await observeRules(planned.chains, ports);
  const exemptsBridged =
    rules !== undefined && mustExemptBridged(name, links, rules, ports.sysctls);
  const desired = exemptsBridged ? desiredDualStack({ ...network, exemptsBridged }, host) : planned;
  const hasIpv6 =
    network.ipv6Prefix !== undefined || desired.chains.some(({ family }) => family === 6);
  const sysctl = (key: string) => ports.sysctls.read(key);
  return {
    steps: diffNode(desired, {
      links,
      bridge,
      keptMac: takenOver?.mac,
      sysctl,
      released,
      policyRules: [
        ...(await ports.routing.rules()),
        ...(hasIpv6 || host.wasSetUp === true ? await ports.ipv6.routing.rules() : []),
      ],
      ...(rules === undefined ? {} : { rules }),
    }),
    before: {
      ...(bridge.kind === "adoptable" ? { takenOver: asFound(bridge.link) } : {}),
      ...(rules === undefined ? {} : { newTables: unusedTables(rules) }),
      ...(hasIpv6 ? { ipv6Tables: rules?.ipv6 === undefined ? [] : unusedTables(rules.ipv6) } : {}),
    },
    found: [
      ...overlapProblems(network, links, ports.sysctls),
      ...prefixOverlaps(network, links),
      ...linkLocalProblems(network, ports.sysctls),
      ...(rules === undefined
        ? []
        : [
            ...nameProblems(network),
            ...positionProblems(desired.chains, rules),
            ...dnatProblems(desired, rules, ports.sysctls),
          ]),
    ],
    moved: await movedUplink(network, links, ports.routing),
    rules,
    released,
    otherMtu: links.filter(
      (link) =>
        link.master !== undefined &&
        link.master === master &&
        link.peerNamespace !== undefined &&
        link.mtu !== network.mtu,
    ),
  };
}

const asFound = ({ index, mtu, mac }: NodeLink): TakenOver => ({
  index,
  mtu,
  ...(mac === undefined ? {} : { mac }),
});

/** A table that iptables-save does not show has never been used. */
const unusedTables = (rules: NodeRules): readonly NodeTable[] =>
  NODE_TABLES.filter((table) => rules.tables[table].length === 0);
