// What doctor checks of the cloud: where it differs from pool.json, each with the symptom that people know.

import { capabilitiesOf } from "#core/platforms.ts";
import { type Finding, findingOf, ok, skipped } from "#core/problems/finding.ts";
import { orUndefined } from "#core/errors.ts";
import type { Difference, DifferenceTopic } from "#provision/cloud.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { CloudSide } from "#provision/cloud-side.ts";

const CHECKS = {
  origin: "cloud subnet",
  range: "secondary range",
  link: "cloud link",
  ingress: "security group",
  leftover: "detached interfaces",
  agent: "cloud guest agent",
} as const satisfies Record<DifferenceTopic, string>;

/** `undefined`: it was not asked. */
export function checkCloud(
  pool: PoolFile | undefined,
  cloud: CloudSide | undefined,
): readonly Finding[] {
  if (pool === undefined || pool.platform === "local") return [];
  if (cloud === undefined) return [skipped("cloud", "--no-cloud was given")];
  if (cloud.unread !== undefined) return unread(pool, cloud.unread);
  const findings = cloud.differences.map(differing);
  if (capabilitiesOf(pool.platform).securityGroups && !cloud.differences.some(isIngress))
    findings.push(ok("security group", "lets the VPC in"));
  return cloud.differences.length === 0
    ? [ok("cloud", "is as pool.json says"), ...findings]
    : findings;
}

function differing({ what, recorded, found, hint, topic }: Difference): Finding {
  const why =
    topic === "ingress"
      ? `${what}: "${recorded}" is what VMs need, and it ${found}`
      : `${what}: ${recorded} by pool.json, ${found} in the cloud`;
  return findingOf(topic === undefined ? "cloud" : CHECKS[topic], { why, hint });
}

const isIngress = ({ topic }: Difference): boolean => topic === "ingress";

/** The cloud could not be read: the fault that most often goes unnoticed is named, with the rule to look for. */
function unread(pool: PoolFile, reason: string): readonly Finding[] {
  const cloud = findingOf("cloud/unread", { platform: pool.platform, cause: reason });
  if (!capabilitiesOf(pool.platform).securityGroups) return [cloud];
  // Another finding says that the journal cannot be read.
  const blocks = orUndefined(() => provisioningOf(pool))?.vpcCIDRs ?? [];
  const source = blocks.length === 0 ? "the VPC's CIDR" : blocks.join(" and ");
  return [cloud, findingOf("security group/unread", { source })];
}
