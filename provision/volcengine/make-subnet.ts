// Makes the node's subnet, deletes it, and opens a security group; one VPC does one such thing at a time.

import type { Run, StepOutcome } from "#provision/cloud.ts";
import {
  authorizeIngress,
  createSubnet,
  deleteSubnet,
  describeInterfaces,
  describeSecurityGroup,
} from "./actions.ts";
import type { Api } from "./api.ts";
import { insist, isTaken, lookAtSubnet } from "./look.ts";
import { type Shown, makeAnew, untilShown, vanished } from "./make-anew.ts";
import { DELETE_SUBNET, SUBNET } from "./patience.ts";
import type { WorkOf } from "./step-work.ts";

const shown = (api: Api, run: Run): Shown<{ readonly status: string }> => ({
  api,
  run,
  kind: "subnet",
  patience: SUBNET,
  look: (id) => lookAtSubnet(api, id, run),
  ready: ["Available"],
});

export async function makeSubnet(
  api: Api,
  { vpc, zone, cidr, name, tags }: WorkOf<"create-subnet">,
  run: Run,
): Promise<StepOutcome> {
  const wanted = {
    VpcId: vpc,
    ZoneId: zone,
    CidrBlock: cidr,
    SubnetName: name,
    Tags: tags,
  };
  const { id } = await makeAnew({
    ...shown(api, run),
    note: "subnetID",
    ask: async (ClientToken) =>
      (await api.call(createSubnet, { ...wanted, ClientToken }, run.signal)).SubnetId,
  });
  return { kind: "done", notes: { subnetID: id } };
}

export async function waitForSubnet(
  api: Api,
  { subnetID }: WorkOf<"wait-subnet">,
  run: Run,
): Promise<StepOutcome> {
  if ((await untilShown(shown(api, run), subnetID)) === undefined)
    throw vanished("subnet", subnetID);
  return { kind: "done", notes: {} };
}

/** Refused for minutes after the last interface has gone; what others put there meanwhile ends the tries. */
export const removeSubnet = (
  api: Api,
  { subnetID: SubnetId }: WorkOf<"delete-subnet">,
  run: Run,
): Promise<StepOutcome> =>
  insist<{ readonly status: string } | undefined, StepOutcome>({
    api,
    run,
    patience: DELETE_SUBNET,
    what: `subnet ${SubnetId} to be deleted, which counts as used for minutes`,
    look: () => lookAtSubnet(api, SubnetId, run),
    ask: () =>
      isTaken(api.call(deleteSubnet, { SubnetId }, run.signal), {
        done: ["gone"],
        open: ["busy", "in-use", "uncertain"],
      }),
    async judge(observed, taken) {
      if (observed === undefined) return { kind: "done", notes: {} };
      // What lists still show inside is no longer there.
      if (taken) return "unchanged";
      const filter = { SubnetId, MaxResults: 10 };
      const { NetworkInterfaceSets: inside } = await api.call(
        describeInterfaces,
        filter,
        run.signal,
      );
      const others = inside.filter(({ Status }) => Status !== "Deleting" && Status !== "Detaching");
      if (others.length === 0) return "unchanged";
      return {
        kind: "short",
        reason: `${others.map(({ NetworkInterfaceId }) => NetworkInterfaceId).join(" ")} came into subnet ${SubnetId}`,
        hint: "remove what is in it, then run teardown again",
      };
    },
  });

export async function openIngress(
  api: Api,
  { group: SecurityGroupId, cidr: CidrIp }: WorkOf<"authorize-ingress">,
  run: Run,
): Promise<StepOutcome> {
  const rule = { Protocol: "all", PortStart: -1, PortEnd: -1, CidrIp, Policy: "accept" };
  const about = { SecurityGroupId, Description: "guests of cocoon-net", ClientToken: run.token };
  // Teardown tells of the rule, whether this run learned that it was made or not.
  await run.note({ group: SecurityGroupId, cidr: CidrIp });
  try {
    await api.call(authorizeIngress, { ...rule, ...about }, run.signal);
  } catch (thrown) {
    // InvalidSecurityRule.Conflict does not say whether the existing rule accepts or drops.
    const filter = { SecurityGroupId, Direction: "ingress" };
    const { Permissions } = await api.call(describeSecurityGroup, filter, run.signal);
    const there = Permissions.some(
      (found) => found.Protocol === "all" && found.CidrIp === CidrIp && found.Policy !== "drop",
    );
    if (!there) throw thrown;
  }
  return { kind: "done", notes: {} };
}
