// What teardown does on GKE: takes our own alias range from nic0 and gives the guest agent its setting back.

import { entryOf } from "#state/provisioning-journal.ts";
import { type CloudPlan, keepStep } from "#provision/plan.ts";
import { type AliasGroup, aliasGroups, inWords } from "./alias-ranges.ts";
import { changedFile } from "./guest-agent.ts";
import { type GkeObserved, placeOf } from "./observed.ts";
import { checkInstance } from "./plan-init.ts";
import {
  GUEST_AGENT,
  type GkeStep,
  type GkeWork,
  type RangePart,
  RESTORE_AGENT,
  isMadeHere,
  isOfThisInstance,
  rangeStepId,
} from "./step-work.ts";

export function planTeardown(observed: GkeObserved, includeUntagged: boolean): CloudPlan<GkeWork> {
  const { identity, instance, nic, subnetwork, subnetworkReference, rangeName } = observed;
  checkInstance(identity, instance);
  const shared = keepStep(
    `keep-range/${rangeName}`,
    `secondary range ${rangeName} of ${placeOf(subnetworkReference)}`,
    "nodes share it, so it always stays",
  );
  return {
    steps: [
      // Every alias of nic0, the ones that stay too, so that a person sees why.
      ...aliasGroups(nic.aliasIpRanges, observed).map((group) =>
        aliasStep(group, observed, includeUntagged),
      ),
      agentStep(observed),
      ...subnetwork.secondaryIpRanges.flatMap((one) => (one.rangeName === rangeName ? shared : [])),
    ],
    warnings: warningsOf(observed),
  };
}

function aliasStep(group: AliasGroup, observed: GkeObserved, includeUntagged: boolean): GkeStep {
  const { nic, instance, provisioning } = observed;
  const { rangeName, cidr, ranges } = group;
  const part = { rangeName, cidr };
  const target = `${inWords(group)} on ${nic.name} of ${instance.name}`;
  const made = entryOf(provisioning, rangeStepId("add-alias", part));
  // A step that was only intended may have been made, unless every request for it was refused: then it is somebody else's.
  const isOurs = isMadeHere(observed) && made !== undefined && made.refused !== true;
  const isTakable =
    (isMadeHere(observed) || provisioning === undefined) && isRecorded(part, observed);
  if (!isOurs && !(isTakable && includeUntagged))
    return keepStep(`keep-alias/${cidr}`, target, whyItStays(cidr, observed, isTakable));
  return {
    id: rangeStepId("remove-alias", part),
    action: "remove",
    target,
    detail: "the others stay as they are, in their order",
    changes: ["instances.updateNetworkInterface"],
    reads: ["instances.get", "zoneOperations.wait"],
    work: { kind: "remove-alias", ...part, ranges },
  };
}

/**
 * The Go version keeps no journal, and a lost one says nothing: without one, an alias is taken only if that is asked for
 * and everything that pool.json records agrees.
 */
const isRecorded = (
  { cidr, rangeName }: RangePart,
  { pool, nodeName, instance }: GkeObserved,
): boolean =>
  pool?.platform === "gke" &&
  pool.subnet === cidr &&
  pool.aliasRangeName !== "" &&
  pool.aliasRangeName === rangeName &&
  (pool.nodeName === nodeName || pool.nodeName === instance.name);

function whyItStays(cidr: string, { pool, provisioning }: GkeObserved, isTakable: boolean): string {
  if (pool?.subnet !== cidr) return "not ours";
  if (isTakable)
    return "init has no record of creating it; if the Go version did, --include-untagged removes it";
  if (provisioning === undefined) return "pool.json does not name it with its range and this node";
  if (provisioning.state === "adopted")
    return "the node was adopted, and its alias was there before";
  return "it was made on another instance, or is not from the recorded range";
}

function agentStep(observed: GkeObserved): GkeStep {
  const { agent, provisioning } = observed;
  const step = (detail: string) =>
    keepStep(
      RESTORE_AGENT,
      changedFile(entryOf(observed.provisioning, GUEST_AGENT)?.notes ?? {}),
      detail,
    );
  const noted = entryOf(provisioning, GUEST_AGENT)?.notes;
  if (noted?.["file"] === undefined || !isMadeHere(observed))
    return step("was not changed by init");
  const isCutOff = entryOf(provisioning, RESTORE_AGENT)?.state === "intended";
  if (!agent.routesOff && !isCutOff) return step("ip_aliases is no longer off");
  return {
    ...step("ip_aliases as it was before init, other keys unchanged; then restart the guest agent"),
    action: "write",
    work: { kind: RESTORE_AGENT, noted },
  };
}

function warningsOf(observed: GkeObserved): string[] {
  const { provisioning, identity } = observed;
  if (provisioning === undefined || isOfThisInstance(observed)) return [];
  return [
    `pool.json was made on instance ${provisioning.node["instance"] ?? "(unknown)"}, and this is ${identity.instance}: nothing is taken from either in the cloud`,
  ];
}
