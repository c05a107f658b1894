// The rules that others lost in a flush, as problems for status and doctor.

import { listFirst } from "#core/first-few.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { RuleOwner } from "#broker/node/lost-rules.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";

/** Containers that one report names at most. */
const SHOWN = 16;
const WHY = "the firewall was flushed, and the broker restores only its own rules";

/** A container is reported for as long as it has a lease. */
export function lostRuleReports(
  owners: readonly RuleOwner[],
  leases: () => Iterable<Lease>,
): readonly ProblemReport[] {
  const programs = owners.flatMap((owner): readonly ProblemReport[] =>
    "program" in owner
      ? [
          {
            what: `${owner.program} lost its iptables rules`,
            why: WHY,
            next: `${owner.remedy}; if it is no longer in use, restart the broker`,
          },
        ]
      : [],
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
  const reports = [...programs];
  if (seen !== undefined)
    reports.push({
      severity: "problem",
      what: `the host ports and other CNI rules (portmap) of ${seen} are lost`,
      why: WHY,
      next: "recreate these containers",
    });
  if (unseen !== undefined)
    reports.push({
      what: `${unseen} may have lost host ports (portmap)`,
      why: "legacy iptables was flushed seconds after these containers started",
      next: "recreate those that have host ports; restart the broker to clear this warning",
    });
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
