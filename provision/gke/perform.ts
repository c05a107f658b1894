// Makes the steps of a plan: for each kind of step, what is read, what is changed, and what may not be touched.

import { parsePrefix } from "#core/address/prefix.ts";
import type { Run, StepOutcome } from "#provision/cloud.ts";
import type { Timing } from "#provision/retry.ts";
import { unrecordedRun } from "#provision/unrecorded-run.ts";
import type { ComputeApi } from "./api.ts";
import { makeChange } from "./change.ts";
import type { GuestAgent } from "./guest-agent.ts";
import { instanceReference, placeOf } from "./observed.ts";
import { nic0, zoneOf } from "./observe.ts";
import { checkOwner } from "./owner.ts";
import { checkCovers, checkInstance } from "./plan-init.ts";
import { displacedPodRange, podRangeConflict } from "./pod-range.ts";
import type { Alias } from "./resources.ts";
import type { AliasWork, GkeWork, RangeWork } from "./step-work.ts";

export interface Performer {
  readonly api: ComputeApi;
  readonly agent: GuestAgent;
  readonly timing: Timing;
}

export function perform(performer: Performer, work: GkeWork, run: Run): Promise<StepOutcome> {
  switch (work.kind) {
    case "guest-agent":
      return performer.agent.turnOff(run);
    case "restore-guest-agent":
      return performer.agent.turnBack(run, work.noted);
    case "make-range":
      return makeRange(performer, work, run);
    case "add-alias":
      return addAlias(performer, work, run);
    case "remove-alias":
      return changeAlias(performer, work, run);
    default:
      return work satisfies never;
  }
}

function makeRange(
  { api, timing }: Performer,
  { rangeName, cidr, subnetwork }: RangeWork,
  run: Run,
): Promise<StepOutcome> {
  const target = `secondary range ${rangeName} of ${placeOf(subnetwork)}`;
  const { project, region } = subnetwork;
  return makeChange({
    api,
    timing,
    run,
    target,
    scope: { project, region },
    async read() {
      const { secondaryIpRanges, fingerprint } = await api.subnetwork(subnetwork, run.signal);
      const found = secondaryIpRanges.find((range) => range.rangeName === rangeName);
      const subnet = parsePrefix(cidr);
      // Another node may have been quicker, with a range of its own size.
      if (found !== undefined && subnet !== undefined)
        checkCovers(found.ipCidrRange, subnet, target);
      if (found !== undefined) return { fingerprint, send: undefined };
      const wanted = [...secondaryIpRanges, { rangeName, ipCidrRange: cidr }];
      return {
        fingerprint,
        send: (change) => api.updateRanges(subnetwork, wanted, change, run.signal),
      };
    },
  });
}

/** The cloud may sort the list. If that puts a new range before the pod range, the change is undone. */
async function addAlias(performer: Performer, work: AliasWork, run: Run): Promise<StepOutcome> {
  const lists: (readonly Alias[])[] = [];
  const outcome = await changeAlias(performer, work, run, (aliases) => lists.push(aliases));
  const [before = []] = lists;
  const displaced = displacedPodRange(lists.at(-1) ?? [], work.rangeName);
  if (displaced === undefined || displacedPodRange(before, work.rangeName) !== undefined)
    return outcome;
  const ranges = work.ranges.filter((range) => !before.some((one) => one.ipCidrRange === range));
  const undo = unrecordedRun(run.identity, run.signal);
  await changeAlias(performer, { ...work, kind: "remove-alias", ranges }, undo);
  throw podRangeConflict(displaced);
}

/** Every other entry is sent back as it was read, in its order: GKE takes the node's pod range from the first one. */
function changeAlias(
  { api, timing }: Performer,
  { kind, rangeName, cidr, ranges }: AliasWork,
  run: Run,
  onRead?: (aliases: readonly Alias[]) => void,
): Promise<StepOutcome> {
  const { identity, signal } = run;
  const reference = instanceReference(identity);
  const isOurs = (alias: Alias) =>
    ranges.includes(alias.ipCidrRange) && (alias.subnetworkRangeName ?? "") === rangeName;
  return makeChange({
    api,
    timing,
    run,
    target: `alias range ${cidr} of ${reference.name}`,
    scope: zoneOf(identity),
    async read() {
      const instance = await api.instance(reference, signal);
      checkInstance(identity, instance);
      const { name, fingerprint, aliasIpRanges } = nic0(instance);
      onRead?.(aliasIpRanges);
      const there = new Set(aliasIpRanges.filter(isOurs).map(({ ipCidrRange }) => ipCidrRange));
      const adding = kind === "add-alias";
      if (there.size === (adding ? ranges.length : 0)) return { fingerprint, send: undefined };
      const lacking = ranges.filter((range) => !there.has(range));
      const wanted = adding
        ? [...aliasIpRanges, ...lacking.map((range) => aliasOf(range, rangeName))]
        : aliasIpRanges.filter((alias) => !isOurs(alias));
      return {
        fingerprint,
        send: (change) => api.updateAliases(reference, name, wanted, change, signal),
      };
    },
    checkOwner: () => checkOwner(api, identity, ranges, signal),
  });
}

const aliasOf = (ipCidrRange: string, rangeName: string): Alias => ({
  ipCidrRange,
  ...(rangeName === "" ? {} : { subnetworkRangeName: rangeName }),
});
