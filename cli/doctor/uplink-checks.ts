// What doctor checks of the ways into this node: secondary NICs, and the local routes of GKE's guest agent.

import { capabilitiesOf } from "#core/platforms.ts";
import { type Finding, findingOf, ok } from "#core/problems/finding.ts";
import type { MachineFacts } from "./machine-facts.ts";
import type { SecondaryNic } from "./uplink-facts.ts";

/** Packets for guests come in through every secondary NIC: one that is down cuts its addresses off. */
export function checkSecondaryNics({
  uplinks: { secondary },
}: Pick<MachineFacts, "uplinks">): readonly Finding[] {
  if (secondary.length === 0) return [];
  const findings = secondary.flatMap(nicFindings);
  if (findings.length > 0) return findings;
  const names = secondary.map(({ nic }) => nic).join(" ");
  return [ok("secondary nics", `${names}: up, without address of their own`)];
}

function nicFindings({ nic, state, addresses, managers }: SecondaryNic): readonly Finding[] {
  const findings: Finding[] = [];
  if (state === "absent") return [{ ...findingOf("nic/absent"), check: `nic ${nic}` }];
  if (state === "down") findings.push(findingOf("nic/down", { nic }));
  if (addresses.length > 0) findings.push(findingOf("nic/address", { nic, addresses }));
  if (managers.length > 0) findings.push(findingOf("nic/managed", { nic, managers }));
  return findings.map((finding) => ({ ...finding, check: `nic ${nic}` }));
}

/** Only of GKE: elsewhere there is no such agent. */
export function checkGuestAgent({
  pool,
  uplinks: { agentRoutes, agent },
}: Pick<MachineFacts, "pool" | "uplinks">): readonly Finding[] {
  if (pool === undefined || !capabilitiesOf(pool.platform).guestAgent) return [];
  const findings = agentRoutes?.map((route) => findingOf("guest agent/route", { route })) ?? [
    findingOf("guest agent/unreadable"),
  ];
  if (agent !== undefined && agent.units.length > 0 && !agent.routesOff)
    findings.push(findingOf("guest agent/aliases", { unit: agent.units }));
  return findings.length > 0 ? findings : [ok("guest agent", "makes no local route")];
}

/** Whether another check already tells of the addresses on this link. */
export const isSecondary = ({ uplinks }: Pick<MachineFacts, "uplinks">, nic: string): boolean =>
  uplinks.secondary.some((one) => one.nic === nic);
