// From what is there to what is wanted: subnet, security group, leftovers, then slot by slot.

import { failure } from "#provision/errors.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import type { Goal } from "#provision/cloud.ts";
import { type CloudPlan, keepStep } from "#provision/plan.ts";
import { mixtureWarning, refuseOtherGroups } from "./groups.ts";
import { inheritedInterfaces, planRetagging, refuseUnfit } from "./inherited.ts";
import { authorizeCommand, ingressOf } from "./ingress.ts";
import { type Layout, layoutOf } from "./layout.ts";
import { interfacesOfNode, mayTake, placementOf } from "./ownership.ts";
import { planSlot } from "./plan-slot.ts";
import { checkOfSubnet, planSubnet, subnetNamed } from "./plan-subnet.ts";
import type { ObservedInterface, VolcengineObserved } from "./observed.ts";
import { staysInSubnet } from "./remote-instances.ts";
import { type VolcengineStep, type VolcengineWork, stepOf } from "./step-work.ts";

/** States of an instance to which interfaces can be attached. */
const attachable = new Set(["RUNNING", "STOPPED"]);
const HIDDEN_HOST =
  "the interfaces are not excluded from systemd-networkd and NetworkManager, because this container cannot reach the host's files; run init with the host's PID namespace (hostPID)";

export function planInit(goal: Goal, observed: VolcengineObserved): CloudPlan<VolcengineWork> {
  if (!attachable.has(observed.instanceStatus))
    throw failure(
      "cloud-conflict",
      `instance ${observed.instance} is ${observed.instanceStatus}; interfaces can be attached while it is RUNNING`,
      "wait until it runs, then run the command again",
    );
  if (observed.groups.length === 0)
    throw failure(
      "cloud-conflict",
      `the primary interface of ${observed.instance} is in no security group`,
      "name one with --security-group",
    );
  if (goal.movable) throw staysInSubnet("an address");
  const ours = interfacesOfNode(observed);
  const subnet = planSubnet(goal, observed, (one) => ours.includes(one));
  const subnetID = subnetNamed(observed, goal.subnet)?.id;
  const inSubnet = ours.filter((one) => one.subnetID === subnetID);
  const layout = nodeLayout(goal, observed, inSubnet);
  const usable = inSubnet.filter((one) => one.instance !== "" || mayTake(one, observed));
  const placed = placementOf(usable, observed.nodeName, observed.instance, layout.counts.length);
  refuseUnfit(observed, placed.surplus);
  const staying = [...placed.slots.values(), ...placed.extra];
  refuseOtherGroups(goal, staying);
  const elsewhere = ours.filter(
    (one) => one.subnetID !== subnetID && one.instance === "" && mayTake(one, observed),
  );
  const ingress = planIngress(goal, observed);
  const slots = layout.counts.flatMap((addresses, index) => {
    const slot = index + 1;
    return planSlot({ slot, addresses, found: placed.slots.get(slot), subnetID }, observed);
  });
  const attaching = slots.findIndex(({ work }) => work?.kind === "attach-eni");
  const check = attaching < 0 ? [] : checkOfSubnet(subnetNamed(observed, goal.subnet), observed);
  return {
    steps: [
      subnet,
      ...planRetagging(observed),
      ...ingress.steps,
      ...[...placed.surplus, ...elsewhere].map(removalOfLeftover),
      ...slots.toSpliced(Math.max(0, attaching), 0, ...check),
      ...placed.extra.map(keptExtra),
    ],
    poolSize: layout.isShared && !goal.growing ? layout.total : undefined,
    warnings: [
      ...observed.warnings,
      ...(observed.host.isHidden ? [HIDDEN_HOST] : []),
      ...(layout.less === undefined ? [] : [layout.less]),
      ...ingress.warnings,
      ...mixtureWarning(staying),
      ...ours.flatMap((one) => strayWarning(one, observed)),
    ],
  };
}

/** Slots and addresses that this node can have. */
export function nodeLayout(
  goal: Goal,
  observed: VolcengineObserved,
  inSubnet: readonly ObservedInterface[],
): Layout {
  const mine = new Set(inSubnet.map(({ id }) => id));
  const inherited = inheritedInterfaces(observed).reduce((sum, { ips }) => sum + ips.length, 0);
  const others = observed.attached.filter((id) => !mine.has(id)).length;
  const isSharing = goal.isSizeOpen === true && observed.host.hasKubelet && inherited === 0;
  return layoutOf({
    poolSize: Math.max(goal.poolSize, inherited),
    growing: goal.growing,
    subnet: goal.subnet,
    instanceType: observed.instanceType,
    limits: observed.limits,
    others,
    sharing: isSharing ? { ours: observed.attached.length - others } : undefined,
  });
}

interface IngressPlan {
  readonly steps: readonly VolcengineStep[];
  readonly warnings: readonly string[];
}

/** Each group must let each block of the VPC in; a group is widened only when that was asked for. */
function planIngress(goal: Goal, observed: VolcengineObserved): IngressPlan {
  const steps: VolcengineStep[] = [];
  const warnings: string[] = [];
  for (const group of observed.groups)
    for (const block of observed.vpc.blocks) {
      const cidr = formatPrefix(block);
      const ingress = ingressOf(group, block);
      const target = `security group ${group.id}`;
      const subject = `${group.id}/${cidr.replace("/", "-")}`;
      if (ingress.kind === "open")
        steps.push(keepStep(`keep-ingress/${subject}`, target, `lets ${cidr} in`));
      else if (ingress.kind === "dropped")
        warnings.push(
          `${target} drops traffic inside the VPC (${ingress.rule}): VMs cannot be reached from other hosts; remove that rule or give it a higher number`,
        );
      else if (goal.authorizeVpcIngress) {
        const detail = `let ${cidr} in, all protocols (this widens the group for everything in it)`;
        const work = { kind: "authorize-ingress", group: group.id, cidr } as const;
        steps.push(stepOf(subject, { action: "update", target, detail }, work));
      } else
        warnings.push(
          `${target} does not let ${cidr} in: VMs cannot be reached from other hosts; run init with --authorize-vpc-ingress, or: ${authorizeCommand(group.id, block)}`,
        );
    }
  return { steps, warnings };
}

const removalOfLeftover = ({ id: eniID, name }: ObservedInterface): VolcengineStep =>
  stepOf(
    eniID,
    {
      action: "remove",
      target: `interface ${name}`,
      detail: `${eniID} was left detached and fills no slot`,
    },
    { kind: "delete-eni", eniID },
  );

const keptExtra = ({ id, name }: ObservedInterface): VolcengineStep =>
  keepStep(
    `keep-eni/${id}`,
    `interface ${name}`,
    `${id} is more than --pool-size needs; it stays until teardown`,
  );

function strayWarning(one: ObservedInterface, observed: VolcengineObserved): readonly string[] {
  if (one.instance === "" || one.instance === observed.instance) return [];
  return [
    `interface ${one.id} ${one.name} carries this node's tags and is attached to ${one.instance}: it is left alone; is the node name used twice?`,
  ];
}
