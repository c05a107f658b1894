// What doctor checks of the cloud: where it differs from pool.json, each with the symptom that people know.

import { capabilitiesOf } from "#core/platforms.ts";
import type { Difference, DifferenceTopic } from "#provision/cloud.ts";
import { provisioningOf } from "#state/provisioning-journal.ts";
import type { PoolFile } from "#state/pool-file.ts";
import type { CloudSide } from "#provision/cloud-side.ts";
import { type Finding, ok, problem, skipped, symptoms, warning } from "./finding.ts";

interface Row {
  readonly check: string;
  readonly state: "warning" | "problem";
  readonly symptom: string;
  /** What can be done beside the difference's own hint. */
  readonly also?: string;
}

const rows: Readonly<Record<DifferenceTopic, Row>> = {
  origin: {
    check: "cloud subnet",
    state: "problem",
    symptom: symptoms.wrongSubnet,
    also: "if pool.json names the wrong subnet: run init or adopt with the right --subnet (teardown first)",
  },
  range: { check: "secondary range", state: "problem", symptom: symptoms.rangeTooSmall },
  link: { check: "cloud link", state: "problem", symptom: symptoms.unreachable },
  ingress: { check: "security group", state: "problem", symptom: symptoms.acrossHosts },
  leftover: { check: "detached interfaces", state: "warning", symptom: symptoms.noRoom },
  agent: { check: "cloud guest agent", state: "warning", symptom: symptoms.unreachable },
};

/** `undefined`: it was not asked. */
export function checkCloud(
  pool: PoolFile | undefined,
  cloud: CloudSide | undefined,
): readonly Finding[] {
  if (pool === undefined || pool.platform === "local") return [];
  if (cloud === undefined) return [skipped("cloud", "--no-cloud was given")];
  if (cloud.unread !== undefined) return unread(pool, cloud.unread);
  const findings = cloud.differences.map(findingOf);
  if (capabilitiesOf(pool.platform).securityGroups && !cloud.differences.some(isIngress))
    findings.push(ok("security group", "lets the VPC in"));
  return cloud.differences.length === 0
    ? [ok("cloud", "is as pool.json says"), ...findings]
    : findings;
}

function findingOf({ what, recorded, found, hint, topic }: Difference): Finding {
  const detail = `${what}: ${recorded} by pool.json, ${found} in the cloud`;
  if (topic === undefined) return problem("cloud", detail, hint);
  const { check, state, symptom, also } = rows[topic];
  const cause =
    topic === "ingress" ? `${what}: "${recorded}" is what VMs need, and it ${found}` : detail;
  const remedy = also === undefined ? hint : `${hint}; ${also}`;
  return (state === "problem" ? problem : warning)(check, cause, remedy, symptom);
}

const isIngress = ({ topic }: Difference): boolean => topic === "ingress";

/** The cloud could not be read: the fault that most often goes unnoticed is named, with the rule to look for. */
function unread(pool: PoolFile, reason: string): readonly Finding[] {
  const cloud = warning(
    "cloud",
    `${pool.platform} could not be read: ${reason}`,
    `give this command credentials with read access (docs/${pool.platform}.md), or leave the cloud out with --no-cloud`,
  );
  if (!capabilitiesOf(pool.platform).securityGroups) return [cloud];
  const blocks = vpcBlocks(pool);
  const source = blocks.length === 0 ? "the VPC's CIDR" : blocks.join(" and ");
  return [
    cloud,
    warning(
      "security group",
      "its ingress rules for the VPC could not be checked",
      `look for this ingress rule in the security groups of the node's interfaces: policy accept, protocol all, ports -1/-1, source ${source}; and for no rule with policy drop before it`,
      symptoms.acrossHosts,
    ),
  ];
}

function vpcBlocks(pool: PoolFile): readonly string[] {
  try {
    return provisioningOf(pool)?.vpcCIDRs ?? [];
  } catch {
    // Another finding says that the journal cannot be read.
    return [];
  }
}
