// The node's subnet: found, waited for, or made; or the reason why it cannot be the one that was named.

import { failure } from "#provision/errors.ts";
import { type Prefix, containsPrefix, formatPrefix, overlaps } from "#core/address/prefix.ts";
import type { Goal } from "#provision/cloud.ts";
import { keepStep } from "#provision/plan.ts";
import { subnetName } from "./names.ts";
import {
  MANAGED_BY,
  NODE_TAG,
  type ObservedInterface,
  type ObservedSubnet,
  type VolcengineObserved,
  isTagged,
  sameBlock,
  tagsFor,
} from "./observed.ts";
import { refuseShared } from "./shared-subnet.ts";
import { type VolcengineStep, stepOf } from "./step-work.ts";

/** Of this cloud's subnets. */
const LONGEST_PREFIX = 29;

export const subnetNamed = (
  observed: VolcengineObserved,
  block: Prefix,
): ObservedSubnet | undefined => observed.subnets.find((subnet) => sameBlock(subnet.block, block));

/** `isOurs` tells the node's own interfaces. Throws `cloud-conflict` when the subnet cannot be used. */
export function planSubnet(
  goal: Goal,
  observed: VolcengineObserved,
  isOurs: (one: ObservedInterface) => boolean,
): VolcengineStep {
  const cidr = formatPrefix(goal.subnet);
  const found = subnetNamed(observed, goal.subnet);
  if (found === undefined) return planCreation(goal, observed, cidr);
  if (found.zone !== observed.zone)
    throw conflict(
      `subnet ${found.id} ${cidr} is in zone ${found.zone}, and this instance is in ${observed.zone}`,
      "interfaces cannot be attached across zones: give another --subnet, or use an instance in that zone",
    );
  refuseTaken(found, cidr, observed, isOurs);
  const target = `subnet ${cidr}`;
  if (found.status === "Available") return keepStep("wait-subnet", target, `${found.id} is there`);
  const detail = `${found.id} is ${found.status}`;
  return stepOf(
    "",
    { action: "wait", target, detail },
    { kind: "wait-subnet", subnetID: found.id },
  );
}

function planCreation(goal: Goal, observed: VolcengineObserved, cidr: string): VolcengineStep {
  const { vpc, subnets, zone, inherits } = observed;
  if (inherits !== undefined && inherits.instance !== "")
    throw conflict(
      `${vpc.id}, where this instance is, has no subnet ${cidr}: that of ${inherits.node} is in another VPC, or gone`,
      "take over from a machine in the same VPC; for a new subnet, run cocoon-net init",
    );
  if (goal.subnet.length > LONGEST_PREFIX)
    throw conflict(
      `${cidr} is too small for a subnet of this cloud`,
      "give a block of at least /29",
    );
  if (!vpc.blocks.some((block) => containsPrefix(block, goal.subnet)))
    throw conflict(
      `${cidr} does not lie in ${vpc.id}, which has ${vpc.blocks.map(formatPrefix).join(" ")}`,
      "give a --subnet inside the VPC, or add a secondary block to the VPC",
    );
  const other = subnets.find(({ block }) => overlaps(block, goal.subnet));
  if (other !== undefined)
    throw conflict(
      `${cidr} overlaps with subnet ${other.id} ${formatPrefix(other.block)}${ownerOf(other)}`,
      "give a --subnet that overlaps no other subnet of the VPC",
    );
  const { nodeName, instance } = observed;
  const name = subnetName(nodeName);
  const detail = `in ${vpc.id}, zone ${zone}, named ${name}`;
  return stepOf(
    "",
    { action: "make", target: `subnet ${cidr}`, detail },
    {
      kind: "create-subnet",
      vpc: vpc.id,
      zone,
      cidr,
      nodeName,
      name,
      tags: tagsFor(nodeName, instance),
    },
  );
}

/** The hosts' own, and any other node's. */
function refuseTaken(
  subnet: ObservedSubnet,
  cidr: string,
  observed: VolcengineObserved,
  isOurs: (one: ObservedInterface) => boolean,
): void {
  const hint = "give this node a --subnet of its own";
  const owner = subnet.tags.get(NODE_TAG);
  if (subnet.tags.get(MANAGED_BY.key) === MANAGED_BY.value && owner !== observed.nodeName)
    throw conflict(`subnet ${subnet.id} ${cidr} was made for node ${owner ?? "?"}`, hint);
  const inside = observed.interfaces.filter(({ subnetID }) => subnetID === subnet.id);
  const primary = inside.find(({ type }) => type === "primary");
  if (primary !== undefined)
    throw conflict(
      `subnet ${subnet.id} ${cidr} holds the primary interface of ${primary.instance}: it is the hosts' subnet`,
      hint,
    );
  refuseShared({ subnetID: subnet.id, cidr, instance: observed.instance }, inside, isOurs);
}

/**
 * Before the first interface is attached in a subnet whose tags do not name this node: what keeps two nodes apart there
 * is only what each of them sees of the other.
 */
export function checkOfSubnet(
  subnet: ObservedSubnet | undefined,
  observed: VolcengineObserved,
): readonly VolcengineStep[] {
  if (subnet === undefined || isTagged(subnet.tags, observed.nodeName)) return [];
  const cidr = formatPrefix(subnet.block);
  const detail = "whether another node has begun to use it meanwhile";
  return [
    stepOf(
      subnet.id,
      { action: "check", target: `subnet ${cidr}`, detail },
      {
        kind: "check-subnet",
        subnetID: subnet.id,
        cidr,
        nodeName: observed.nodeName,
        instance: observed.instance,
      },
    ),
  ];
}

function ownerOf({ tags }: ObservedSubnet): string {
  const owner = tags.get(MANAGED_BY.key) === MANAGED_BY.value ? tags.get(NODE_TAG) : undefined;
  return owner === undefined ? "" : `, made for node ${owner}`;
}

const conflict = (message: string, hint: string): Error => failure("cloud-conflict", message, hint);
