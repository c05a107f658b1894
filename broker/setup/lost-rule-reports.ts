// The rules that others lost in a flush, as problems for status and doctor.

import { listFirst } from "#core/first-few.ts";
import type { Lease } from "#core/ledger/lease.ts";
import { problemOf } from "#core/problems/table.ts";
import type { RuleOwner } from "#broker/node/lost-rules.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";

/** Containers that one report names at most. */
const SHOWN = 16;

function programReport(program: string): ProblemReport {
  // `iptables -F` leaves this chain, and ufw then does not write its jumps again.
  const deleteChain = "iptables -X ufw-before-logging-input || true";
  if (program === "ufw") return problemOf("lost rules/ufw", { deleteChain });
  if (program === "kube-proxy") return problemOf("lost rules/kube-proxy");
  const unit = { Docker: "docker", libvirt: "libvirtd" }[program];
  return unit === undefined
    ? problemOf("lost rules/plugin", { program })
    : problemOf("lost rules/service", { program, unit });
}

/** A container is reported for as long as it has a lease. */
export function lostRuleReports(
  owners: readonly RuleOwner[],
  leases: () => Iterable<Lease>,
): readonly ProblemReport[] {
  const reports = owners.flatMap((owner) =>
    "program" in owner ? programReport(owner.program) : [],
  );
  const containers = owners.filter((owner) => "containerId" in owner);
  const seen = namesOf(
    containers.filter(({ unseen }) => !unseen),
    leases,
  );
  const unseen = namesOf(
    containers.filter((owner) => owner.unseen),
    leases,
  );
  if (seen !== undefined) reports.push(problemOf("lost rules/containers", { names: seen }));
  if (unseen !== undefined) reports.push(problemOf("lost rules/unseen", { names: unseen }));
  return reports;
}

function namesOf(
  containers: readonly { readonly containerId: string }[],
  leases: () => Iterable<Lease>,
): string | undefined {
  if (containers.length === 0) return undefined;
  const ids = new Set(containers.map(({ containerId }) => containerId));
  const names = new Set<string>();
  for (const lease of leases()) {
    if (lease.attachment === undefined || !ids.has(lease.owner.containerId)) continue;
    const { podNamespace, podName } = lease.attachment;
    names.add(podName === undefined ? lease.owner.containerId : `${podNamespace}/${podName}`);
  }
  if (names.size === 0) return undefined;
  return listFirst([...names], SHOWN);
}
