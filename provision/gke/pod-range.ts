// GKE takes a node's pod range from the first alias range. If ours comes first, pods and guests get the same addresses.

import { failure } from "#provision/errors.ts";
import type { Alias } from "./resources.ts";

export interface DisplacedPodRange {
  readonly ours: string;
  readonly pods: string;
}

export const POD_RANGE_REMEDY =
  "run cocoon-net teardown, then use a secondary range that sorts after GKE's pod range (docs/gke.md)";

/** Defined when an alias of our secondary range comes first, before an alias of another secondary range. */
export function displacedPodRange(
  aliases: readonly Alias[],
  rangeName: string,
): DisplacedPodRange | undefined {
  const [first] = aliases;
  if (first?.subnetworkRangeName !== rangeName) return undefined;
  const pods = aliases.find(
    ({ subnetworkRangeName = rangeName }) => subnetworkRangeName !== rangeName,
  );
  return pods && { ours: first.ipCidrRange, pods: pods.ipCidrRange };
}

export const podRangeConflict = ({ ours, pods }: DisplacedPodRange): Error =>
  failure(
    "cloud-conflict",
    `the cloud puts alias range ${ours} before the pod range ${pods}, so GKE would give its addresses to pods`,
    POD_RANGE_REMEDY,
  );
