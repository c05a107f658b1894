// From what is there to nothing of ours: interfaces, the files that keep managers away, then the subnet if we made it.

import { formatPrefix, parsePrefix } from "#core/address/prefix.ts";
import { type Provisioning, entryOf } from "#state/provisioning-journal.ts";
import { type CloudPlan, keepStep } from "#provision/plan.ts";
import { slots } from "./layout.ts";
import {
  INSTANCE_TAG,
  MANAGED_BY,
  NODE_TAG,
  type ObservedInterface,
  type ObservedSubnet,
  type VolcengineObserved,
  isTagged,
  sameBlock,
} from "./observed.ts";
import { isOurs, mayTake } from "./ownership.ts";
import { type VolcengineStep, type VolcengineWork, stepId, stepOf } from "./step-work.ts";

export function planTeardown(
  observed: VolcengineObserved,
  includeUntagged: boolean,
): CloudPlan<VolcengineWork> {
  const concerned = observed.interfaces
    .filter(({ type, status }) => type !== "primary" && status !== "Deleting")
    .map((one) => ({ one, why: whyItStays(one, observed, includeUntagged) }))
    // What is neither ours nor on this instance needs no line.
    .filter(
      ({ one, why }) =>
        why === undefined ||
        one.instance === observed.instance ||
        observed.recorded.includes(one.id) ||
        isTagged(one.tags, observed.nodeName),
    );
  const removed = concerned.flatMap(({ one, why }) => (why === undefined ? [one] : []));
  return {
    steps: [
      ...concerned.flatMap(({ one, why }): readonly VolcengineStep[] =>
        why === undefined
          ? interfaceRemoval(one)
          : [keepStep(`keep/${one.id}`, `interface ${one.name}`, why)],
      ),
      ...[...observed.host.files.keys()].map(fileRemoval),
      ...subnetSteps(observed, removed),
      ...ingressSteps(observed.provisioning),
    ],
    warnings: observed.warnings,
  };
}

/** `undefined`: it is removed. */
function whyItStays(
  one: ObservedInterface,
  observed: VolcengineObserved,
  includeUntagged: boolean,
): string | undefined {
  if (observed.provisioning?.state === "adopted")
    return "this node was adopted: cocoon-net did not create its interfaces";
  if (isOurs(one, observed)) {
    if (one.instance !== "" && one.instance !== observed.instance)
      return `it is attached to ${one.instance}: run teardown there, or detach it by hand`;
    if (one.instance === "" && observed.isOver === true)
      return "it was detached by a machine that has this node's subnet by now";
    return one.instance !== "" || mayTake(one, observed)
      ? undefined
      : "it was made minutes ago for another instance of this node's name; try again later";
  }
  if (observed.recorded.includes(one.id)) return whyRecordedStays(one, observed, includeUntagged);
  const owner = one.tags.get(NODE_TAG);
  return owner !== undefined && one.tags.get(MANAGED_BY.key) === MANAGED_BY.value
    ? `it carries the tags of node ${owner}: if that is this one, give --node-name ${owner}`
    : "not ours: neither tagged nor recorded";
}

/** Made by the Go version, which did not tag: instance, subnet and name must all agree. */
function whyRecordedStays(
  one: ObservedInterface,
  { pool, subnets, instance, provisioning }: VolcengineObserved,
  includeUntagged: boolean,
): string | undefined {
  const block = parsePrefix(pool?.subnet ?? "");
  const subnet = subnets.find(({ id }) => id === one.subnetID);
  // A teardown with the flag was cut off: its journal holds the consent, and nothing else would still name this one.
  const isAgreed = entryOf(provisioning, stepId("detach-eni", one.id)) !== undefined;
  if (one.serviceManaged || one.type !== "secondary") return "a cloud service manages it";
  if (one.instance !== instance && !(isAgreed && one.instance === ""))
    return `recorded, but it is ${one.instance === "" ? "not attached here" : `attached to ${one.instance}`}`;
  if (block === undefined || subnet === undefined || !sameBlock(subnet.block, block))
    return `recorded, but it is in ${one.subnetID}, not in the pool's subnet`;
  if (!one.name.startsWith("cocoon"))
    return `recorded, but named ${one.name || "(nothing)"}, not as the Go version named its own`;
  return includeUntagged || isAgreed
    ? undefined
    : "recorded in pool.json but without our tags: --include-untagged removes it too";
}

function interfaceRemoval(one: ObservedInterface): readonly VolcengineStep[] {
  const { id: eniID, name, ips, instance } = one;
  const target = `interface ${name}`;
  const deleting = `${eniID} with ${ips.length} secondary addresses`;
  const deletion = stepOf(
    eniID,
    { action: "remove", target, detail: deleting },
    { kind: "delete-eni", eniID },
  );
  if (instance === "") return [deletion];
  const detail = `${eniID} from ${instance}`;
  const detaching = { action: "detach", target, detail } as const;
  return [stepOf(eniID, detaching, { kind: "detach-eni", eniID, instance }), deletion];
}

function fileRemoval(path: string): VolcengineStep {
  const detail = "kept other DHCP clients away from interfaces of ours";
  return stepOf(path, { action: "remove", target: path, detail }, { kind: "remove-file", path });
}

function subnetSteps(
  observed: VolcengineObserved,
  removed: readonly ObservedInterface[],
): readonly VolcengineStep[] {
  const meant = observed.subnets.filter(
    (subnet) => isTagged(subnet.tags, observed.nodeName) || isOfPool(subnet, observed),
  );
  return meant.map((subnet) => {
    const { id: subnetID, block } = subnet;
    const target = `subnet ${formatPrefix(block)}`;
    const why = whySubnetStays(subnet, observed, removed);
    if (why !== undefined) return keepStep(`keep/${subnetID}`, target, why);
    const detail = `${subnetID}, once the cloud counts it as empty (minutes)`;
    const words = { action: "remove", target, detail } as const;
    return stepOf(subnetID, words, { kind: "delete-subnet", subnetID });
  });
}

function isOfPool({ block }: ObservedSubnet, { pool }: VolcengineObserved): boolean {
  const recorded = parsePrefix(pool?.subnet ?? "");
  return recorded !== undefined && sameBlock(block, recorded);
}

/** `undefined`: it is removed. */
function whySubnetStays(
  subnet: ObservedSubnet,
  observed: VolcengineObserved,
  removed: readonly ObservedInterface[],
): string | undefined {
  const { provisioning, pool, nodeName, instance, interfaces } = observed;
  const isMade = entryOf(provisioning, stepId("create-subnet"))?.notes["subnetID"] === subnet.id;
  const maker = subnet.tags.get(INSTANCE_TAG);
  if (provisioning?.state === "adopted")
    return "this node was adopted: cocoon-net did not create its subnet";
  if (!isMade && !isTagged(subnet.tags, nodeName)) return "cocoon-net did not make it";
  const isTaken = isOfPool(subnet, observed) && isUsed(provisioning);
  // Two machines may have one name: the other one's subnet may be empty only because its init has just begun.
  if (pool !== undefined && !isMade && maker !== instance && !isTaken)
    return `it was made for ${maker ?? "another instance"} under this node's name, and pool.json shows no interface of this one in it: delete it by hand if that instance is gone`;
  const others = interfaces.filter(
    (one) => one.subnetID === subnet.id && one.status !== "Deleting" && !removed.includes(one),
  );
  if (others.length === 0) return undefined;
  return `${others.map(({ id }) => id).join(" ")} ${others.length === 1 ? "is" : "are"} still in it`;
}

/** Whether this node had interfaces in the pool's subnet; what the Go version made has no journal to tell. */
const isUsed = (provisioning: Provisioning | undefined): boolean =>
  provisioning === undefined ||
  provisioning.attachments.length > 0 ||
  slots.some((slot) =>
    (["create-eni", "attach-eni"] as const).some(
      (kind) => entryOf(provisioning, stepId(kind, slot))?.notes["eniID"] !== undefined,
    ),
  );

/** A rule may serve others by now. */
const ingressSteps = (provisioning: Provisioning | undefined): readonly VolcengineStep[] =>
  (provisioning?.entries ?? []).flatMap(({ notes: { group, cidr } }) =>
    typeof group !== "string" || typeof cidr !== "string"
      ? []
      : keepStep(
          `keep/rule-${group}-${cidr}`,
          `security group ${group}`,
          `the rule that lets ${cidr} in serves everything in the group: remove it by hand if nothing needs it`,
        ),
  );
