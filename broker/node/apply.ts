// Looks at the node, plans, and makes the plan so; doing it twice does nothing the second time.

import { containsIp } from "#core/address/prefix.ts";
import type { Ip } from "#core/address/address.ts";
import { toBrokerError } from "#core/errors.ts";
import { type NodeNetwork, desiredNode } from "./desired.ts";
import { diffNode } from "./diff.ts";
import {
  closeForwarding,
  closedForwarding,
  dropsOf,
  opensForwarding,
  undroppedRanges,
} from "./dropped-ranges.ts";
import { exitNics, someGuest } from "./exits.ts";
import {
  type NodeProblem,
  dnatProblems,
  nameProblems,
  positionProblems,
} from "./forward-problems.ts";
import {
  NODE_TABLES,
  type NodeLink,
  type NodeMemory,
  type NodePorts,
  type NodeRules,
  type NodeTable,
  type TakenOver,
} from "./machine.ts";
import { type MovedUplink, movedUplink } from "./moved-uplink.ts";
import { overlapProblems } from "./overlaps.ts";
import { type NodeStep, describeStep, itemOf, makeStep } from "./step.ts";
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

/** The steps that would be made now. Throws `foreign-bridge` when the bridge's name is taken. */
export async function stepsFor(
  network: NodeNetwork,
  ports: NodePorts,
): Promise<readonly NodeStep[]> {
  return (await look(network, ports)).steps;
}

/** What `--dry-run` prints: one line for each step, in order. */
export async function planNode(network: NodeNetwork, ports: NodePorts): Promise<readonly string[]> {
  return (await stepsFor(network, ports)).map(describeStep);
}

/**
 * Throws `foreign-bridge` before anything is changed; any other failure is a problem of its one item. When the rules that drop
 * ranges cannot be written, those that stand stay, and where none stands the bridge forwards nothing.
 */
export async function applyNode(network: NodeNetwork, ports: NodePorts): Promise<NodeReport> {
  const { steps, before, otherMtu, found, rules, released, moved } = await look(network, ports);
  remember(ports, steps, before);
  const made: NodeStep[] = [];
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
      closed ||= dropsOf(step) === "missing";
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
 * A flow that got a reply works, and stays.
 */
async function deleteUntranslatedFlows(
  network: NodeNetwork,
  ports: NodePorts,
): Promise<readonly NodeProblem[]> {
  const { subnets } = desiredNode(network);
  const isGuest = (ip: Ip): boolean => subnets.some((subnet) => containsIp(subnet, ip));
  try {
    await ports.deleteFlows(
      ({ original, reply, replied }) =>
        replied === false && reply.destination === original.source && isGuest(original.source),
    );
    return [];
  } catch (thrown) {
    return [{ item: "flows without NAT", error: toBrokerError(thrown) }];
  }
}

/** A setting that has its earlier value again is the operator's. */
function forget(ports: NodePorts, released: Readonly<Record<string, string>>): void {
  const memory = ports.memory.load();
  const entries = Object.entries(memory.sysctls);
  const kept = entries.filter(
    ([key, value]) => !(key in released) || (ports.sysctls.read(key) ?? value) !== value,
  );
  if (kept.length < entries.length)
    ports.memory.save({ ...memory, sysctls: Object.fromEntries(kept) });
}

async function look(
  recorded: NodeNetwork,
  ports: NodePorts,
): Promise<{
  steps: readonly NodeStep[];
  before: Pick<NodeMemory, "takenOver" | "newTables">;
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
  const desired = desiredNode(network);
  const { takenOver, sysctls: earlier } = ports.memory.load();
  const needed = new Set([...desired.sysctls, ...desired.bridgeSysctls].map(({ key }) => key));
  // Earlier releases turned rp_filter off, and other traffic may rely on that until the next boot.
  const isLeftOff = (key: string): boolean =>
    key.endsWith("/rp_filter") && ports.sysctls.read(key) === "0";
  const released = Object.fromEntries(
    Object.entries(earlier).filter(([key]) => !needed.has(key) && !isLeftOff(key)),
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
  const rules = desired.chains.length === 0 ? undefined : await ports.firewall.observe();
  const sysctl = (key: string) => ports.sysctls.read(key);
  return {
    steps: diffNode(desired, {
      links,
      bridge,
      keptMac: takenOver?.mac,
      sysctl,
      released,
      policyRules: await ports.routing.rules(),
      ...(rules === undefined ? {} : { rules }),
    }),
    before: {
      ...(bridge.kind === "adoptable" ? { takenOver: asFound(bridge.link) } : {}),
      ...(rules === undefined ? {} : { newTables: unusedTables(rules) }),
    },
    found: [
      ...overlapProblems(network, links, ports.sysctls),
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

/** Switches of the bridge that only some settings turn on. A bridge that does not exist yet has them off. */
const OPTIONAL_SWITCH = /\/(disable_ipv6|proxy_arp)$/;

/** Written before the first change, so that a broker killed half-way leaves a node that can still be undone. */
function remember(
  ports: NodePorts,
  due: readonly NodeStep[],
  before: Pick<NodeMemory, "takenOver" | "newTables">,
): void {
  if (due.length === 0) return;
  const memory = ports.memory.load();
  const values: Record<string, string> = { ...memory.sysctls };
  for (const step of due) {
    if (step.step !== "set-sysctl") continue;
    const earlier = step.before ?? (OPTIONAL_SWITCH.test(step.key) ? "0" : undefined);
    if (earlier !== undefined) values[step.key] ??= earlier;
  }
  const { takenOver } = before;
  const newTables = [...new Set([...(memory.newTables ?? []), ...(before.newTables ?? [])])];
  const next: NodeMemory = {
    ...memory,
    sysctls: values,
    ...(takenOver === undefined ? {} : { takenOver }),
    ...(newTables.length === 0 ? {} : { newTables }),
  };
  if (JSON.stringify(next) !== JSON.stringify(memory)) ports.memory.save(next);
}
