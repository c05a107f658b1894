// Another node's instance: a stopped one keeps its alias ranges, and they with their addresses, until somebody takes them away.

import { type Prefix, containsPrefix, overlaps, parsePrefix } from "#core/address/prefix.ts";
import { failure } from "#provision/errors.ts";
import { isFault } from "#provision/fault.ts";
import type { RemoteAccess, RemoteHands, RemoteMachine } from "#provision/remote-machine.ts";
import { unrecordedRun } from "#provision/unrecorded-run.ts";
import { MAX_ALIASES } from "./alias-ranges.ts";
import { instanceReference } from "./observed.ts";
import { nic0, zoneOf } from "./observe.ts";
import { type Performer, perform } from "./perform.ts";
import type { Alias, Instance } from "./resources.ts";

/** A suspended machine goes on where it stood. */
const OFF: readonly string[] = ["TERMINATED", "STOPPED"];

export function remoteInstances(performer: Performer): RemoteAccess {
  /** Undefined where it is gone; another one of its name is another machine. */
  async function find(
    { identity }: RemoteMachine,
    signal: AbortSignal,
  ): Promise<Instance | undefined> {
    try {
      const found = await performer.api.instance(instanceReference(identity), signal);
      return found.id === identity.instance ? found : undefined;
    } catch (thrown) {
      if (!isFault(thrown, "gone")) throw thrown;
    }
    // A project or zone that the credentials cannot see may answer 404 too.
    await performer.api
      .operations(zoneOf(identity), { maxResults: "1" }, signal)
      .catch((thrown: unknown) => {
        if (!isFault(thrown, "gone", "denied", "refused")) throw thrown;
        throw failure(
          "cloud-denied",
          `cannot confirm that instance ${identity.instance} is gone: ${thrown.message}`,
          "use credentials that have compute.zoneOperations.list in the instance's project",
        );
      });
    return undefined;
  }
  const hands: RemoteHands = {
    async look(machine, signal) {
      const instance = await find(machine, signal);
      if (instance === undefined) return { state: "absent", holds: [] };
      return {
        state: OFF.includes(instance.status) ? "stopped" : "running",
        holds: aliasesOf(machine, instance, overlaps).map(({ ipCidrRange }) => ipCidrRange),
        room: MAX_ALIASES - nic0(instance).aliasIpRanges.length,
      };
    },
    async take(machine, signal) {
      const instance = await find(machine, signal);
      if (instance === undefined) return;
      const run = () => unrecordedRun(machine.identity, signal);
      const cidr = machine.blocks.join(" ");
      const own = aliasesOf(machine, instance, containsPrefix);
      for (const [rangeName, aliases] of Map.groupBy(own, nameOfRange)) {
        const ranges = aliases.map(({ ipCidrRange }) => ipCidrRange);
        await perform(performer, { kind: "remove-alias", rangeName, cidr, ranges }, run());
      }
    },
  };
  return {
    ...hands,
    // A range that nobody has is as good as a detached one.
    detaching: hands,
    async give({ identity, rangeName, blocks: ranges }, signal) {
      const cidr = ranges.join(" ");
      const run = unrecordedRun(identity, signal);
      await perform(performer, { kind: "add-alias", rangeName, cidr, ranges }, run);
    },
  };
}

/** A range that is larger than what is asked for is shown, and never taken: it has other addresses too. */
function aliasesOf(
  { blocks }: RemoteMachine,
  instance: Instance,
  isMeant: (block: Prefix, range: Prefix) => boolean,
): readonly Alias[] {
  const own = blocks.flatMap((block) => parsePrefix(block) ?? []);
  return nic0(instance).aliasIpRanges.filter(({ ipCidrRange }) => {
    const range = parsePrefix(ipCidrRange);
    return range !== undefined && own.some((block) => isMeant(block, range));
  });
}

const nameOfRange = ({ subnetworkRangeName = "" }: Alias): string => subnetworkRangeName;
