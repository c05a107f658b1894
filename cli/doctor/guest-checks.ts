// What doctor checks of guests: who gives them addresses, and whether their ports can be checked.

import type { Config } from "#config/load.ts";
import type { DhcpListener } from "./dhcp-listeners.ts";
import type { DoctorConfig, MachineFacts } from "./machine-facts.ts";
import { type Finding, asFinding, findingOf, ok, skipped } from "#core/problems/finding.ts";
import { SYMPTOMS } from "#core/problems/row.ts";
import { NO_WAY_OUT } from "#core/problems/traffic.ts";

/** Without nft the broker serves, and two things are not held back. */
export function checkNft(
  { nft }: MachineFacts,
  { guestMacCheck }: Pick<Config, "guestMacCheck">,
): Finding {
  const check = "guest ports";
  if (nft) return ok(check, "nft is installed");
  const flood = "one bridge port can block DHCP for all others";
  const risk =
    guestMacCheck === false ? flood : `${flood}, and VMs can send with another VM's MAC or address`;
  return findingOf("guest ports", { risk });
}

/** A problem only if the check was asked for by name. */
export function checkGuestMacs(
  { nft }: MachineFacts,
  { guestMacCheck }: Pick<Config, "guestMacCheck">,
): Finding {
  const check = "guest mac check";
  if (guestMacCheck === false) return ok(check, "is off");
  if (nft) return ok(check, "nft is installed");
  return { ...findingOf(check), state: guestMacCheck === true ? "problem" : "warning" };
}

/** A firewall that lets some traffic pass may be meant so, and gives a warning. */
export function checkOtherFirewalls({ firewallDrops: drops }: MachineFacts): readonly Finding[] {
  const check = "other firewalls";
  if (typeof drops === "string") return [findingOf("other firewalls/unreadable", { cause: drops })];
  if (drops.length === 0) return [ok(check, "drop nothing that VMs need")];
  return drops.map(({ kind, what, where, remedy, isTotal = false }) =>
    asFinding(check, {
      severity: kind === "dhcp" || isTotal ? "problem" : "warning",
      what: kind === "dhcp" ? SYMPTOMS.noLease : isTotal ? NO_WAY_OUT : SYMPTOMS.acrossHosts,
      why: `${what} are dropped: ${where}`,
      ...remedy,
    }),
  );
}

export function checkOtherServers({ rogueServers }: MachineFacts): Finding {
  const check = "other dhcp servers";
  if (rogueServers === undefined) return skipped(check, "the broker does not answer");
  if (rogueServers.length === 0) return ok(check, "none answers on the bridge");
  const told = rogueServers.map(({ server, mac, port }) => `${server} (${mac}, port ${port})`);
  return findingOf(check, { servers: told });
}

/** A server that is bound to another link alone does not disturb ours. */
export function checkDhcpPort(
  {
    dhcpListeners,
    brokerProcess,
    brokerState,
  }: Pick<MachineFacts, "dhcpListeners" | "brokerProcess" | "brokerState">,
  { bridge }: Pick<DoctorConfig, "bridge">,
): Finding {
  const check = "dhcp port";
  const runs = brokerState === "running" || brokerState === "not-serving";
  const others = dhcpListeners.filter(
    ({ process, device }) =>
      (device === undefined || device === bridge) &&
      // A listener whose process is unknown is taken for the broker while that runs.
      !(runs && (process === undefined || process === brokerProcess)),
  );
  if (others.length === 0) return ok(check, "no other DHCP server listens on it");
  const own = runs ? undefined : others.find(({ isBroker }) => isBroker === true);
  if (own?.process !== undefined)
    return brokerState === "stale"
      ? skipped(check, "the broker does not answer")
      : findingOf("dhcp port/own", { process: own.process });
  const programs = others.map(listenerInWords);
  const taken = findingOf("dhcp port/taken", { programs, where: runs ? " of the bridge too" : "" });
  return runs ? { ...taken, state: "warning", symptom: SYMPTOMS.wrongSubnet } : taken;
}

const listenerInWords = ({ program, process }: DhcpListener): string =>
  process === undefined ? "another program" : `${program} (process ${process})`;
