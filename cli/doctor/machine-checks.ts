// What doctor checks of the machine itself: rights, kernel, programs, container runtime, disk and clock.

import { containerNetwork, guestNetwork } from "#conflist/conflist.ts";
import {
  AGREEING_COMMAND,
  defaultNetwork,
  keptDefault,
  keptInWords,
} from "#conflist/default-network.ts";
import { type Finding, ok, skipped, problem, warning } from "./finding.ts";
import type { DoctorConfig, MachineFacts } from "./machine-facts.ts";

/** Bits of capabilities(7): CAP_NET_BIND_SERVICE, CAP_NET_ADMIN, CAP_NET_RAW. */
const NEEDED_CAPABILITIES: readonly (readonly [bit: bigint, name: string])[] = [
  [10n, "NET_BIND_SERVICE"],
  [12n, "NET_ADMIN"],
  [13n, "NET_RAW"],
];
/** The ledger of 65,536 leases takes 40 MiB; room for a copy of it. */
const LEAST_FREE_BYTES = 100 * 1024 * 1024;
/** A clock before this was never set: 2025-01-01. */
const EARLIEST = Date.UTC(2025, 0, 1);

export function checkPrivileges({ capabilities }: MachineFacts): Finding {
  const missing = NEEDED_CAPABILITIES.filter(([bit]) => ((capabilities >> bit) & 1n) === 0n).map(
    ([, name]) => name,
  );
  return missing.length === 0
    ? ok("privileges", "network administration is allowed")
    : problem(
        "privileges",
        `this process lacks ${missing.join(", ")}`,
        "run as root, or under the shipped systemd unit",
      );
}

export function checkBridgeModule({ bridgeSupport }: MachineFacts): Finding {
  return bridgeSupport
    ? ok("kernel", "bridges are supported")
    : warning(
        "kernel",
        "the bridge module is not loaded",
        "modprobe bridge (and add it to /etc/modules-load.d)",
      );
}

export function checkForwarding({ ipForward, failedSetup }: MachineFacts): Finding {
  if (ipForward === "1") return ok("forwarding", "net.ipv4.ip_forward is 1");
  if (ipForward !== undefined && failedSetup === undefined)
    return ok("forwarding", "off; the broker switches it on when it starts");
  return warning(
    "forwarding",
    `net.ipv4.ip_forward is ${ipForward ?? "unreadable"}`,
    "the broker sets it; where /proc/sys is read-only: sysctl -w net.ipv4.ip_forward=1",
  );
}

export function checkFirewall({ iptables }: MachineFacts): Finding {
  return iptables
    ? ok("firewall", "iptables is installed")
    : problem(
        "firewall",
        "iptables is not installed",
        "apt-get install iptables, or run the daemon with --skip-iptables",
      );
}

/** The broker replaces the rules where iptables are its to manage. */
export function checkGoLeftovers({ goLeftovers: commands }: MachineFacts): Finding {
  const check = "go version";
  if (commands.length === 0) return ok(check, "left nothing behind");
  return warning(
    check,
    `the Go version of cocoon-net left ${commands.length} rules and files: VMs' packets may leave with the node's address`,
    `unless you will go back to it: ${commands.join("; ")}`,
  );
}

/** What the broker tries to put right and cannot: rules, settings, links. */
export function checkSetup({ failedSetup }: MachineFacts): Finding {
  const check = "node set-up";
  if (failedSetup === undefined) return skipped(check, "the broker is down");
  if (failedSetup.length === 0) return ok(check, "complete");
  return problem(
    check,
    failedSetup.map(({ item, detail }) => `${item}: ${detail ?? "failed"}`).join("; "),
    "remove the cause; the broker tries again every ten seconds, and cocoon-net status shows the result",
  );
}

export function checkPlugins({ plugins: found }: MachineFacts): Finding {
  const faults = found.flatMap(({ fault }) => fault ?? []);
  if (faults.length === 0)
    return ok(
      "cni plugins",
      found.map(({ plugin, versions }) => `${plugin} up to ${versions.at(-1) ?? ""}`).join(", "),
    );
  return problem(
    "cni plugins",
    faults.map(({ message }) => message).join("; "),
    [...new Set(faults.map(({ hint }) => hint))].join("; "),
  );
}

export function checkDefaultNetwork(facts: MachineFacts, config: DoctorConfig): Finding {
  const { networks, pool } = facts;
  const first = defaultNetwork(networks);
  if (config.vmsOnly === true)
    return first === undefined ||
      [containerNetwork, guestNetwork].some(({ network }) => network === first.network)
      ? warning(
          "default network",
          `vms-only is set, but the first network in ${config.cniConfDir} is ${first?.fileName ?? "missing"}`,
          "install the pods' network, with a file name that sorts before 29-",
        )
      : ok("default network", `${first.network} (${first.fileName})`);
  if (first === undefined)
    return warning(
      "default network",
      `no CNI configuration in ${config.cniConfDir}`,
      whatWritesConflists(facts),
    );
  if (first.network === containerNetwork.network)
    return ok("default network", `${first.network} (${first.fileName})`);
  const kept = keptDefault(networks, pool?.makeDefault);
  if (kept !== undefined) return warning("default network", keptInWords(kept), AGREEING_COMMAND);
  return warning(
    "default network",
    `containers use ${first.network} (${first.fileName}), not cocoon-net`,
    networks.some(({ network }) => network === containerNetwork.network)
      ? "name cocoon-net's network in the pod, or remove that file once nothing uses it"
      : whatWritesConflists(facts),
  );
}

/** The next step towards conflists that are missing. */
function whatWritesConflists({ pool, brokerState }: MachineFacts): string {
  if (pool === undefined) return "give the node a pool (cocoon-net adopt), then start the broker";
  return brokerState === "running"
    ? "the broker could not write them: its warning says why"
    : "start the broker, which writes them: systemctl enable --now cocoon-net";
}

export function checkRuntime({ runtimes }: MachineFacts): Finding {
  return runtimes.length > 0
    ? ok("container runtime", runtimes.join(", "))
    : warning(
        "container runtime",
        "neither containerd's nor CRI-O's socket is there",
        "start the runtime, if containers should run on this node",
      );
}

export function checkStateFolder({ state }: MachineFacts, config: DoctorConfig): Finding {
  if (!state.writable)
    return problem(
      "state folder",
      `${config.stateDir} cannot be written`,
      "run as root, remount it read-write, or choose another with --state-dir",
    );
  if (state.freeBytes < LEAST_FREE_BYTES)
    return problem(
      "state folder",
      `${config.stateDir} has ${Math.floor(state.freeBytes / 1_048_576)} MiB free`,
      `make room: at least ${LEAST_FREE_BYTES / 1_048_576} MiB`,
    );
  return ok(
    "state folder",
    `${config.stateDir}, ${Math.floor(state.freeBytes / 1_048_576)} MiB free`,
  );
}

export function checkClock({ now, pool }: MachineFacts): Finding {
  if (now < EARLIEST)
    return problem(
      "clock",
      `the date is ${new Date(now).toISOString()}`,
      "set the clock; lease times depend on it",
    );
  const written = pool === undefined ? Number.NaN : Date.parse(pool.updatedAt);
  // A minute of slack: the file may have been written on a machine whose clock is a little ahead.
  if (written > now + 60_000)
    return warning("clock", "pool.json was written in the future", "check the clock (timedatectl)");
  return ok("clock", "plausible");
}
