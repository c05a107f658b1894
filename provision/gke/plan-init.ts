// What init does on GKE, decided from what is there: the secondary range, the alias range on nic0, the guest agent's routes.

import { RangeTooSmall, failure } from "#provision/errors.ts";
import {
  type Prefix,
  containsPrefix,
  formatPrefix,
  parsePrefix,
  guestAddresses,
} from "#core/address/prefix.ts";
import type { Goal } from "#provision/cloud.ts";
import { entryOf } from "#state/provisioning-journal.ts";
import { overlapsText } from "#provision/node-subnet.ts";
import { type CloudPlan, keepStep } from "#provision/plan.ts";
import { MAX_ALIASES, inWords, isOfSubnet, isSingle, wantedRanges } from "./alias-ranges.ts";
import { changingScopes } from "./credentials.ts";
import { AGENT_CONFIG } from "./guest-agent.ts";
import { type GkeObserved, RANGE_REMEDY, placeOf } from "./observed.ts";
import { POD_RANGE_REMEDY, displacedPodRange, podRangeConflict } from "./pod-range.ts";
import { GUEST_AGENT, type GkeStep, type GkeWork, rangeStepId } from "./step-work.ts";

/** Per subnetwork. */
const MAX_SECONDARY_RANGES = 170;
/** On one node, unless the kubelet is told otherwise. */
const MOST_PODS = 110;
/** RFC 1035 label, as the cloud wants names of ranges. */
const rangeNameForm = /^[a-z]([-a-z0-9]{0,61}[a-z0-9])?$/;

export function planInit(goal: Goal, observed: GkeObserved): CloudPlan<GkeWork> {
  checkMachine(observed);
  const alias = aliasStep(goal, observed);
  const range = rangeStep(goal, observed, alias.work === undefined);
  if (goal.inherits !== undefined && range.work !== undefined)
    throw failure(
      "cloud-conflict",
      `no secondary range of ${placeOf(observed.subnetworkReference)} has ${formatPrefix(goal.subnet)}, which ${goal.inherits.node} had`,
      "use a machine in the old node's subnetwork",
    );
  if (range.work !== undefined || alias.work !== undefined) checkScopes(observed);
  return {
    steps: [range, alias, agentStep(observed)],
    warnings: warningsOf(goal, observed, range.work !== undefined),
  };
}

/** The instance is the one that the metadata server speaks of, and its interface is this machine's. */
function checkMachine({ identity, instance, mac, link, rangeName }: GkeObserved): void {
  checkInstance(identity, instance);
  if (!rangeNameForm.test(rangeName))
    throw failure(
      "invalid-config",
      `pool.json: aliasRangeName ${JSON.stringify(rangeName)} is not the name of a range`,
      "correct it to the name of the secondary range, cocoon-pods by default",
    );
  if (link !== undefined) return;
  throw failure(
    "system-failure",
    `no link of this machine has the MAC ${mac} of nic0`,
    "run this in the host's network namespace; ip link shows the links and their MACs",
  );
}

/** Throws `cloud-conflict` when the instance of that name is another one than this machine. */
export function checkInstance(
  identity: GkeObserved["identity"],
  instance: { readonly id: string; readonly name: string },
): void {
  if (instance.id === identity.instance) return;
  throw failure(
    "cloud-conflict",
    `instance ${instance.name} has the ID ${instance.id} in the API, and this machine is ${identity.instance}: the node was recreated with the same name`,
    "run the command on the current instance",
  );
}

/** The alias that must be there, or has to be added behind the others. Throws `cloud-conflict`, `cloud-limit`. */
function aliasStep(goal: Goal, observed: GkeObserved): GkeStep {
  const { subnet, movable } = goal;
  const { nic, instance, rangeName } = observed;
  const cidr = formatPrefix(subnet);
  const ranges = wantedRanges(goal, observed);
  const part = { rangeName, cidr };
  const id = rangeStepId("add-alias", part);
  const target = `${inWords({ cidr, ranges })} on ${nic.name} of ${instance.name}`;
  const there = nic.aliasIpRanges.filter(({ ipCidrRange }) => overlapsText(ipCidrRange, subnet));
  const found = there.find(
    (alias) => !isOfSubnet(alias, subnet) || alias.subnetworkRangeName !== rangeName,
  );
  if (found !== undefined) {
    const origin = found.subnetworkRangeName ?? "the primary range";
    throw failure(
      "cloud-conflict",
      `${cidr} overlaps ${found.ipCidrRange}, which ${nic.name} of ${instance.name} already has from ${origin}`,
      "GKE gives that range to pods, or it was added by hand: choose another --subnet; for a hand-made node use cocoon-net adopt",
    );
  }
  if (there.some((alias) => isSingle(alias) !== movable))
    throw failure(
      "cloud-conflict",
      `${cidr} stands on ${nic.name} of ${instance.name} ${movable ? "as a whole, so that no address of it can move" : "address by address"}`,
      "run cocoon-net teardown first, then init again",
    );
  // An interrupted run may have added the range without reading the order back.
  const displaced = displacedPodRange(nic.aliasIpRanges, rangeName);
  if (displaced !== undefined && entryOf(observed.provisioning, id)?.state === "intended")
    throw podRangeConflict(displaced);
  const stands = new Set(nic.aliasIpRanges.map(({ ipCidrRange }) => ipCidrRange));
  const lacking = ranges.filter((range) => !stands.has(range));
  if (lacking.length === 0)
    return keepStep(id, target, `is there, from secondary range ${rangeName}`);
  const count = nic.aliasIpRanges.length;
  if (count + lacking.length > MAX_ALIASES)
    throw failure(
      "cloud-limit",
      `${nic.name} of ${instance.name} has ${count} alias ranges, and no more than ${MAX_ALIASES} are possible`,
      movable && count < MAX_ALIASES
        ? `ask for no more movable addresses than --pool-size ${MAX_ALIASES - count}`
        : "remove alias ranges that nothing uses, then run the command again",
    );
  return {
    id,
    action: "attach",
    target,
    detail: `from secondary range ${rangeName}, behind the ${count} there ${count === 1 ? "is" : "are"}, which stay as they are`,
    changes: ["instances.updateNetworkInterface"],
    reads: ["instances.get", "zoneOperations.wait"],
    work: { kind: "add-alias", ...part, ranges },
  };
}

/** The secondary range that the alias comes from. Throws `cloud-conflict` when the subnet fits in no range of ours. */
function rangeStep({ subnet, growing }: Goal, observed: GkeObserved, aliased: boolean): GkeStep {
  const { subnetwork, subnetworkReference, rangeName } = observed;
  const cidr = formatPrefix(subnet);
  const place = placeOf(subnetworkReference);
  const part = { rangeName, cidr };
  const id = rangeStepId("make-range", part);
  const target = `secondary range ${rangeName} of ${place}`;
  const ranges = subnetwork.secondaryIpRanges;
  const ours = ranges.find((range) => range.rangeName === rangeName);
  if (ours !== undefined) {
    checkCovers(ours.ipCidrRange, subnet, target);
    return keepStep(id, target, `is there with ${ours.ipCidrRange}, which covers ${cidr}`);
  }
  if (aliased) return keepStep(id, target, "is not shown, and its alias is there");
  if (growing)
    throw failure(
      "cloud-conflict",
      `${target} is not there: a node that grows needs one that covers the cluster's ranges`,
      "make it first (docs/gke.md), then run the command again",
    );
  const taken = [
    { what: "the primary range", cidr: subnetwork.ipCidrRange },
    ...ranges.map((one) => ({ what: `secondary range ${one.rangeName}`, cidr: one.ipCidrRange })),
  ].find((other) => overlapsText(other.cidr, subnet));
  if (taken !== undefined)
    throw failure(
      "cloud-conflict",
      `${cidr} overlaps ${taken.what} (${taken.cidr}) of ${place}`,
      `choose a --subnet outside it, or make a secondary range ${rangeName} for all nodes first (docs/gke.md)`,
    );
  if (ranges.length >= MAX_SECONDARY_RANGES)
    throw failure(
      "cloud-limit",
      `${place} has ${ranges.length} secondary ranges, and no more than ${MAX_SECONDARY_RANGES} are possible`,
      "use a subnetwork with room for another one",
    );
  return {
    id,
    action: "make",
    target,
    detail: `${cidr}, for this node alone, beside the ${ranges.length} there are; teardown leaves it`,
    changes: ["subnetworks.patch"],
    reads: ["subnetworks.get", "regionOperations.wait"],
    work: { kind: "make-range", ...part, subnetwork: subnetworkReference },
  };
}

/** Throws `cloud-conflict` with the remedies. */
export function checkCovers(range: string, subnet: Prefix, target: string): void {
  const outer = parsePrefix(range);
  if (outer !== undefined && containsPrefix(outer, subnet)) return;
  throw new RangeTooSmall(
    "cloud-conflict",
    `${target} has ${range}, which does not cover ${formatPrefix(subnet)}`,
    { hint: RANGE_REMEDY },
  );
}

/** Throws `cloud-denied`: nothing that is going to be changed can be changed with these scopes. */
function checkScopes({ scopes, instance }: GkeObserved): void {
  if (scopes === undefined || scopes.some((scope) => changingScopes.includes(scope))) return;
  throw failure(
    "cloud-denied",
    `the OAuth scopes of ${instance.name} allow no change: ${scopes.length === 0 ? "it has none" : scopes.join(", ")}`,
    `give it ${changingScopes[1]} (a node pool with --scopes=cloud-platform; docs/gke.md)`,
  );
}

function agentStep({ agent, provisioning }: GkeObserved): GkeStep {
  const step = keepStep(GUEST_AGENT, agent.file ?? AGENT_CONFIG, "");
  if (agent.units.length === 0)
    return {
      ...step,
      detail: "there is no guest agent on this machine",
    };
  // The file may have been written and the agent not yet restarted.
  const cutOff = entryOf(provisioning, GUEST_AGENT)?.state === "intended";
  if (agent.routesOff && !cutOff)
    return {
      ...step,
      detail: "[IpForwarding] ip_aliases is false: the agent makes no local route",
    };
  return {
    ...step,
    action: "write",
    work: { kind: GUEST_AGENT },
    detail: `[IpForwarding] ip_aliases = false, other keys unchanged; then restart ${agent.units.join(" and ")}, whose local route would swallow the VMs' packets`,
  };
}

function warningsOf(goal: Goal, { nic, rangeName }: GkeObserved, made: boolean): string[] {
  const warnings: string[] = [];
  const displaced = displacedPodRange(nic.aliasIpRanges, rangeName);
  if (displaced !== undefined)
    warnings.push(`${podRangeConflict(displaced).message}; ${POD_RANGE_REMEDY}`);
  if (made)
    warnings.push(
      `secondary range ${rangeName} does not exist and is made as large as this node's subnet; for more than one node make it first, large enough for all of them (docs/gke.md)`,
    );
  const usable = guestAddresses(goal.subnet);
  if (usable < goal.poolSize)
    warnings.push(
      `${formatPrefix(goal.subnet)} has ${usable} addresses for VMs, fewer than the ${goal.poolSize} wanted`,
    );
  if (goal.growing && usable > MOST_PODS)
    warnings.push(
      `${formatPrefix(goal.subnet)} has ${usable} addresses, so this node will hardly ever need another block; new nodes begin with 13 after cocoon-net cluster edit --prefix-length 28`,
    );
  return warnings;
}
