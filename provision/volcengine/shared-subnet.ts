// A subnet belongs to one node: two nodes in one would swallow each other's packets. Who else is in it, and who was first.

import { failure } from "#provision/errors.ts";
import type { Run, StepOutcome } from "#provision/cloud.ts";
import type { Api } from "./api.ts";
import { interfacesBy } from "./network.ts";
import { MANAGED_BY, NODE_TAG, type ObservedInterface, isTagged } from "./observed.ts";
import type { WorkOf } from "./step-work.ts";

/** The subnet as messages name it, and who asks. */
export interface Claim {
  readonly subnetID: string;
  readonly cidr: string;
  readonly instance: string;
}

/** Throws `cloud-conflict` when what is `inside` shows that the subnet is another node's. */
export function refuseShared(
  { subnetID, cidr, instance }: Claim,
  inside: readonly ObservedInterface[],
  isOurs: (one: ObservedInterface) => boolean,
): void {
  const hint = "give this node a --subnet of its own";
  const elsewhere = inside.find((one) => one.instance !== "" && one.instance !== instance);
  if (elsewhere !== undefined)
    throw conflict(
      `subnet ${subnetID} ${cidr} is used by ${elsewhere.instance} (${elsewhere.id} ${elsewhere.name})`,
      isOurs(elsewhere)
        ? `if the node name is used twice, ${hint} and a name; if this instance replaces that one, detach its interfaces there, or wait until it is gone`
        : hint,
    );
  const first = inside.filter(isOurs).toSorted(byAge)[0];
  const rival = inside.find((one) => !isOurs(one) && isMade(one) && !isOlder(first, one));
  if (rival !== undefined)
    throw conflict(
      `subnet ${subnetID} ${cidr} was taken by node ${rival.tags.get(NODE_TAG)} first (${rival.id} ${rival.name})`,
      `${first === undefined ? "" : "run cocoon-net teardown here, and "}${hint}; if that node is permanently gone, delete its interfaces`,
    );
}

/** Looks once more when this node's first interface is in it: another node may have begun at the same time. */
export async function checkAlone(
  api: Api,
  work: WorkOf<"check-subnet">,
  run: Run,
): Promise<StepOutcome> {
  const inside = await interfacesBy(api, { SubnetId: work.subnetID }, run.signal);
  refuseShared({ ...work, instance: run.identity.instance }, inside, ({ tags }) =>
    isTagged(tags, work.nodeName),
  );
  return { kind: "done", notes: {} };
}

/** By us, for some node; one that is on its way out takes nothing. */
const isMade = ({ tags, status }: ObservedInterface): boolean =>
  status !== "Deleting" && tags.get(MANAGED_BY.key) === MANAGED_BY.value;

const isOlder = (one: ObservedInterface | undefined, other: ObservedInterface): boolean =>
  one !== undefined && byAge(one, other) < 0;

/** The same order on every node: two that look at each other agree on who was first. */
const byAge = (one: ObservedInterface, other: ObservedInterface): number =>
  one.created - other.created || (one.id < other.id ? -1 : 1);

const conflict = (message: string, hint: string): Error => failure("cloud-conflict", message, hint);
