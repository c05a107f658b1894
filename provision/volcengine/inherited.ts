// What is taken over from another node: seen as it will be, tagged as ours and attached to no machine yet, and then made so.

import { formatPrefix } from "#core/address/prefix.ts";
import type { Run, Scope, StepOutcome } from "#provision/cloud.ts";
import { failure } from "#provision/errors.ts";
import { waitUntil } from "#provision/wait-until.ts";
import { describeSubnetAttributes, tagResources } from "./actions.ts";
import type { Api } from "./api.ts";
import { type Network, interfacesBy, nodeSubnet } from "./network.ts";
import {
  INSTANCE_TAG,
  MANAGED_BY,
  type ObservedInterface,
  type ObservedSubnet,
  type VolcengineObserved,
  tagMapFor,
  tagsFor,
} from "./observed.ts";
import { TAG } from "./patience.ts";
import { type VolcengineStep, type WorkOf, stepOf } from "./step-work.ts";

/** Only in the subnet that is taken over, and nothing that a third machine has by now. */
export function withInherited(
  { subnets, interfaces }: Network,
  scope: Scope,
): Network & Pick<VolcengineObserved, "inherited"> {
  const { inherits, nodeName, identity } = scope;
  const own = nodeSubnet(subnets, scope);
  if (inherits === undefined || own === undefined) return { subnets, interfaces, inherited: [] };
  // Whatever node its tags name: an heir may have died before it changed them.
  const isLeft = ({ tags }: ObservedSubnet | ObservedInterface): boolean =>
    tags.get(MANAGED_BY.key) === MANAGED_BY.value && tags.get(INSTANCE_TAG) !== identity.instance;
  const tags = tagMapFor(nodeName, identity.instance);
  const inherited: string[] = [];
  const seen = <Thing extends ObservedSubnet | ObservedInterface>(thing: Thing): Thing => {
    inherited.push(thing.id);
    return { ...thing, tags };
  };
  return {
    subnets: subnets.map((one) => (one === own && isLeft(one) ? seen(one) : one)),
    interfaces: interfaces.map((one) => {
      const isFree = one.instance === "" || one.instance === inherits.instance;
      if (one.subnetID !== own.id || !isFree || !isLeft(one)) return one;
      return { ...seen(one), instance: "", status: "Available" };
    }),
    inherited,
  };
}

/** The interfaces among them. */
export const inheritedInterfaces = ({
  interfaces,
  inherited,
}: Pick<VolcengineObserved, "interfaces" | "inherited">): readonly ObservedInterface[] =>
  interfaces.filter(({ id }) => inherited.includes(id));

/** Throws `cloud-limit` where this instance cannot have an interface as it is: it would lose addresses. */
export function refuseUnfit(observed: VolcengineObserved, unplaced: readonly ObservedInterface[]) {
  const { limits, instanceType, inherits } = observed;
  const all = inheritedInterfaces(observed);
  const left = all.filter((one) => unplaced.includes(one)).length;
  const largest = Math.max(0, ...all.map(({ ips }) => ips.length));
  const reason =
    left > 0
      ? `has room for ${all.length - left} of the ${all.length} interfaces of ${inherits?.node}`
      : largest >= limits.addresses
        ? `takes ${limits.addresses - 1} secondary addresses on an interface, and one of ${inherits?.node} has ${largest}`
        : undefined;
  if (reason === undefined) return;
  throw failure(
    "cloud-limit",
    `instance type ${instanceType} ${reason}`,
    "detach what is not needed here, or use a machine of the old node's type",
  );
}

/** The first step: whoever goes on from here finds by its tags what is ours. */
export function planRetagging(observed: VolcengineObserved): readonly VolcengineStep[] {
  const { inherited, subnet, inherits, nodeName } = observed;
  if (inherited.length === 0 || subnet === undefined) return [];
  const eniIDs = inheritedInterfaces(observed).map(({ id }) => id);
  const subnetID = inherited.find((id) => !eniIDs.includes(id));
  const target = `subnet ${formatPrefix(subnet)}`;
  const detail = `it and ${eniIDs.length} interfaces in it were made for ${inherits?.node}, and are tagged as this node's`;
  const work = { kind: "retag", nodeName, eniIDs, subnetID } as const;
  return [stepOf("", { action: "update", target, detail }, work)];
}

export async function retag(
  api: Api,
  { nodeName, eniIDs, subnetID }: WorkOf<"retag">,
  run: Run,
): Promise<StepOutcome> {
  const { instance } = run.identity;
  const Tags = tagsFor(nodeName, instance);
  const put = (ResourceType: string, ResourceIds: readonly string[]) =>
    api.call(tagResources, { ResourceType, ResourceIds, Tags }, run.signal);
  if (eniIDs.length > 0) await put("eni", eniIDs);
  if (subnetID !== undefined) await put("subnet", [subnetID]);
  return waitUntil({
    timing: api.timing,
    run,
    patience: TAG,
    what: "the tags to show",
    async look() {
      const enis =
        eniIDs.length === 0
          ? []
          : await interfacesBy(api, { NetworkInterfaceIds: eniIDs }, run.signal);
      const all = enis.map(({ tags }) => tags);
      if (subnetID !== undefined)
        all.push(
          (await api.call(describeSubnetAttributes, { SubnetId: subnetID }, run.signal)).Tags,
        );
      return all.filter((tags) => tags.get(INSTANCE_TAG) !== instance).length;
    },
    decide: (left) => (left === 0 ? { kind: "done", notes: {} } : undefined),
    say: (left) => `${left} still have the old ones`,
  });
}
