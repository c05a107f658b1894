// What doctor checks of the machine itself: rights, kernel, programs, container runtime, disk and clock.

import { containerNetwork, guestNetwork } from "#conflist/conflist.ts";
import {
  defaultNetwork,
  earlierNetwork,
  keptDefault,
  keptInWords,
} from "#conflist/default-network.ts";
import type { DoctorConfig, MachineFacts } from "./machine-facts.ts";
import { type Finding, asFinding, findingOf, ok, skipped } from "#core/problems/finding.ts";
import { joinRemedies } from "#core/problems/row.ts";
import { problemOf } from "#core/problems/table.ts";

/** Bits of capabilities(7): CAP_NET_BIND_SERVICE, CAP_NET_ADMIN, CAP_NET_RAW. */
const NEEDED_CAPABILITIES: readonly (readonly [bit: bigint, name: string])[] = [
  [10n, "NET_BIND_SERVICE"],
  [12n, "NET_ADMIN"],
  [13n, "NET_RAW"],
];
/** The ledger of 65,536 leases takes 40 MiB; room for a copy of it. */
const LEAST_FREE_MIB = 100;
/** A clock before this was never set: 2025-01-01. */
const EARLIEST = Date.UTC(2025, 0, 1);

export function checkPrivileges({ capabilities }: MachineFacts): Finding {
  const missing = NEEDED_CAPABILITIES.filter(([bit]) => ((capabilities >> bit) & 1n) === 0n).map(
    ([, name]) => name,
  );
  return missing.length === 0
    ? ok("privileges", "network administration is allowed")
    : findingOf("privileges", { missing });
}

export function checkBridgeModule({ bridgeSupport }: MachineFacts): Finding {
  return bridgeSupport ? ok("kernel", "bridges are supported") : findingOf("kernel");
}

export function checkForwarding({ ipForward, failedSetup }: MachineFacts): Finding {
  if (ipForward === "1") return ok("forwarding", "net.ipv4.ip_forward is 1");
  if (ipForward !== undefined && failedSetup === undefined)
    return ok("forwarding", "off; the broker switches it on when it starts");
  return findingOf("forwarding", { value: ipForward ?? "unreadable" });
}

export function checkFirewall({ iptables }: MachineFacts): Finding {
  return iptables ? ok("firewall", "iptables is installed") : findingOf("firewall");
}

/** The broker replaces the rules where iptables are its to manage. */
export function checkGoLeftovers({ goLeftovers: commands }: MachineFacts): Finding {
  const check = "go version";
  const [first, ...more] = commands.map((command) =>
    problemOf(check, { count: commands.length, command }),
  );
  if (first === undefined) return ok(check, "left nothing behind");
  return asFinding(check, { ...first, ...joinRemedies([first, ...more]) });
}

/** What the broker tries to put right and cannot: rules, settings, links. */
export function checkSetup({ failedSetup }: MachineFacts): Finding {
  const check = "node set-up";
  if (failedSetup === undefined) return skipped(check, "the broker does not answer");
  if (failedSetup.length === 0) return ok(check, "complete");
  const why = failedSetup.map(({ item, detail }) => `${item}: ${detail ?? "failed"}`).join("; ");
  return findingOf(check, { why });
}

export function checkPlugins({ plugins: found }: MachineFacts): Finding {
  const faults = found.flatMap(({ fault }) => fault ?? []);
  if (faults.length === 0)
    return ok(
      "cni plugins",
      found.map(({ plugin, versions }) => `${plugin} up to ${versions.at(-1) ?? ""}`).join(", "),
    );
  return findingOf("cni plugins", {
    why: faults.map(({ message }) => message).join("; "),
    hint: [...new Set(faults.map(({ hint }) => hint))].join("; "),
  });
}

export function checkDefaultNetwork(facts: MachineFacts, config: DoctorConfig): Finding {
  const { networks, pool } = facts;
  const first = defaultNetwork(networks);
  if (config.vmsOnly === true)
    return first === undefined ||
      [containerNetwork, guestNetwork].some(({ network }) => network === first.network)
      ? findingOf("default network/no-pods", {
          folder: config.cniConfDir,
          file: first?.fileName ?? "missing",
        })
      : ok("default network", `${first.network} (${first.fileName})`);
  if (first === undefined)
    return withoutConflists(facts, `no CNI configuration in ${config.cniConfDir}`);
  if (first.network === containerNetwork.network)
    return ok("default network", `${first.network} (${first.fileName})`);
  const isWritten = networks.some(({ network }) => network === containerNetwork.network);
  if (isWritten && first.delegatesTo !== undefined && earlierNetwork(networks) === undefined)
    return ok("default network", `${first.network} (${first.fileName}), which leads to cocoon-net`);
  const kept = keptDefault(networks, pool?.makeDefault);
  if (kept !== undefined) return findingOf("default network", { why: keptInWords(kept) });
  const why = `containers use ${first.network} (${first.fileName}), not cocoon-net`;
  return isWritten ? findingOf("default network/other", { why }) : withoutConflists(facts, why);
}

function withoutConflists({ pool, brokerState }: MachineFacts, why: string): Finding {
  if (pool === undefined) return findingOf("default network/no-pool", { why });
  const key = brokerState === "running" ? "default network/unwritten" : "default network/no-broker";
  return findingOf(key, { why });
}

export function checkRuntime({ runtimes }: MachineFacts): Finding {
  return runtimes.length > 0
    ? ok("container runtime", runtimes.join(", "))
    : findingOf("container runtime");
}

export function checkStateFolder({ state }: MachineFacts, config: DoctorConfig): Finding {
  const folder = config.stateDir;
  if (!state.writable) return findingOf("state folder/read-only", { folder });
  const free = Math.floor(state.freeBytes / 1_048_576);
  return free < LEAST_FREE_MIB
    ? findingOf("state folder/full", { folder, free, least: LEAST_FREE_MIB })
    : ok("state folder", `${folder}, ${free} MiB free`);
}

export function checkClock({ now, pool }: MachineFacts): Finding {
  if (now < EARLIEST) return findingOf("clock/unset", { date: new Date(now).toISOString() });
  const written = pool === undefined ? Number.NaN : Date.parse(pool.updatedAt);
  // A minute of slack: the file may have been written on a machine whose clock is a little ahead.
  if (written > now + 60_000) return findingOf("clock/behind");
  return ok("clock", "plausible");
}
