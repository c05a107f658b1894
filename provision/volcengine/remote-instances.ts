// Another node's instance: its secondary interfaces and its subnet hold the node's addresses, whether it is off or gone.

import type { RemoteAccess, RemoteMachine } from "#provision/remote-machine.ts";
import { failure } from "#provision/errors.ts";
import { unrecordedRun } from "#provision/unrecorded-run.ts";
import { isFault } from "#provision/fault.ts";
import { describeInstances, describeSubnetAttributes } from "./actions.ts";
import type { Api } from "./api.ts";
import { fillInterface } from "./fill-interface.ts";
import { removeSubnet } from "./make-subnet.ts";
import { interfacesBy } from "./network.ts";
import { MANAGED_BY } from "./observed.ts";
import { detach, remove } from "./remove-interface.ts";

/** `open`: the API of the machine's region. */
export function remoteInstances(open: (machine: RemoteMachine) => Promise<Api>): RemoteAccess {
  async function stateOf(api: Api, { identity }: RemoteMachine, signal: AbortSignal) {
    const wanted = { InstanceIds: [identity.instance] };
    const { Instances } = await api.call(describeInstances, wanted, signal);
    const found = Instances.find(({ InstanceId }) => InstanceId === identity.instance);
    if (found === undefined) return (await isGone(api, identity, signal)) ? "absent" : "running";
    return found.Status === "STOPPED" ? "stopped" : "running";
  }
  async function interfacesOf(api: Api, { eniIDs }: RemoteMachine, signal: AbortSignal) {
    if (eniIDs.length === 0) return [];
    // They have been there for long: no list is too old to show them.
    const found = await interfacesBy(api, { NetworkInterfaceIds: eniIDs }, signal);
    return found.filter(({ status }) => status !== "Deleting");
  }
  const attachedOf = async (api: Api, machine: RemoteMachine, signal: AbortSignal) =>
    (await interfacesOf(api, machine, signal)).filter(
      ({ instance }) => instance === machine.identity.instance,
    );
  return {
    async look(machine, signal) {
      const api = await open(machine);
      const interfaces = await interfacesOf(api, machine, signal);
      return {
        state: await stateOf(api, machine, signal),
        holds: [
          ...interfaces.map(({ id }) => id),
          ...((await isMadeByUs(api, machine, signal)) ? [machine.subnetID] : []),
        ],
      };
    },
    async take(machine, signal) {
      const api = await open(machine);
      const run = unrecordedRun(machine.identity, signal);
      for (const { id: eniID, instance } of await interfacesOf(api, machine, signal)) {
        if (instance !== "") await detach(api, { kind: "detach-eni", eniID, instance }, run);
        await remove(api, { kind: "delete-eni", eniID }, run);
      }
      if (await isMadeByUs(api, machine, signal))
        await removeSubnet(api, { kind: "delete-subnet", subnetID: machine.subnetID }, run);
    },
    async give({ blocks }) {
      throw staysInSubnet(blocks.join(" "));
    },
    fill: async (machine, filling, signal) =>
      fillInterface(await open(machine), machine, filling, signal),
    detaching: {
      async look(machine, signal) {
        const api = await open(machine);
        const attached = await attachedOf(api, machine, signal);
        return { state: await stateOf(api, machine, signal), holds: attached.map(({ id }) => id) };
      },
      async take(machine, signal) {
        const api = await open(machine);
        const run = unrecordedRun(machine.identity, signal);
        // Guests wait for them: all at once, at the pace that the API allows.
        const attached = await attachedOf(api, machine, signal);
        await Promise.all(
          attached.map(({ id: eniID, instance }) =>
            detach(api, { kind: "detach-eni", eniID, instance }, run),
          ),
        );
      },
    },
  };
}

/** Lists omit what the credentials cannot see, so an unlisted instance may still run. Throws `cloud-denied`. */
async function isGone(
  api: Api,
  { instance, vpc = "" }: RemoteMachine["identity"],
  signal: AbortSignal,
): Promise<boolean> {
  const { Instances } = await api.call(describeInstances, { VpcId: vpc }, signal);
  if (!Instances.some(({ VpcId }) => VpcId === vpc))
    throw failure(
      "cloud-denied",
      `cannot confirm that instance ${instance} is gone: these credentials see no instance in its VPC ${vpc}`,
      "use credentials of the account and project that own the cluster's instances",
    );
  const attached = await interfacesBy(api, { InstanceId: instance }, signal);
  return !attached.some(({ status }) => status === "InUse");
}

export const staysInSubnet = (what: string): Error =>
  failure(
    "unsupported",
    `${what} cannot move by itself on Volcengine: the VPC drops what an interface sends from outside its own subnet`,
    "a node's subnet can only move as a whole, to a machine that replaces the node",
  );

/** A subnet that was made by hand stays: whoever gets its block uses it. One of ours may have the tags of a node before this one. */
async function isMadeByUs(
  api: Api,
  { subnetID }: RemoteMachine,
  signal: AbortSignal,
): Promise<boolean> {
  if (subnetID === "") return false;
  try {
    const { Tags } = await api.call(describeSubnetAttributes, { SubnetId: subnetID }, signal);
    return Tags.get(MANAGED_BY.key) === MANAGED_BY.value;
  } catch (thrown) {
    if (isFault(thrown, "gone")) return false;
    throw thrown;
  }
}
