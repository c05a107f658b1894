// Task: notices that guests' DHCP requests reach the bridge and not the DHCP socket, and says which firewall drops them.

import { type Blocked, describeDrop, remedyFor } from "#broker/firewall/paths.ts";
import type { DhcpSocket } from "#broker/dhcp/socket-port.ts";
import { type KeeperTimer, createKeeper } from "#broker/keeper.ts";
import type { Task } from "#broker/task.ts";
import type { Health } from "#broker/telemetry/health.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import type { ReportTrouble } from "#broker/problems.ts";
import { problemOf } from "#core/problems/table.ts";
import { SECOND } from "#core/time.ts";

const PERIOD = 5 * SECOND;
/** While they are lost: reading all rules of a large host takes a second. */
const PERIOD_WHILE_LOST = 10 * SECOND;
const ABOUT = "lost DHCP requests";

export interface LostRequestsOptions {
  readonly bridge: string;
  readonly socket: Pick<DhcpSocket, "counters">;
  /** The rule that drops them, as far as it can be told. */
  readonly findBlocked: () => Promise<Blocked | undefined>;
  readonly health: Pick<Health, "warn" | "clear">;
  readonly log: Pick<Telemetry["log"], "warn">;
  readonly trouble: ReportTrouble;
}

export function createLostRequests(options: LostRequestsOptions, timer?: KeeperTimer): Task {
  const { bridge, socket, findBlocked, health, log, trouble } = options;
  let before = socket.counters();
  /** Some have arrived, and none was received since. */
  let missing = false;
  let told = "";

  async function look(): Promise<number> {
    const counters = socket.counters();
    const arrived = counters.arrived > before.arrived;
    const received = counters.received > before.received;
    before = counters;
    if (received) clear();
    // What arrived a moment ago may be on its way: it is missing at the next look.
    else if (!missing) missing = arrived;
    else {
      const blocked = await findBlocked();
      if (blocked === undefined && !arrived && told !== "") clear();
      else tell(blocked);
    }
    return missing && told !== "" ? PERIOD_WHILE_LOST : PERIOD;
  }

  function clear(): void {
    missing = false;
    if (told !== "") health.clear(ABOUT);
    told = "";
  }

  function tell(blocked: Blocked | undefined): void {
    const cause =
      blocked === undefined
        ? "no firewall rule that drops them was found"
        : `are dropped in ${describeDrop(blocked.drop)}`;
    const message = `they reach ${bridge}, and ${cause}`;
    if (message === told) return;
    told = message;
    const report = { ...problemOf(ABOUT, { why: message }), ...(blocked && remedyFor(blocked)) };
    health.warn(ABOUT, report);
    log.warn(`${report.what}: ${message}; ${report.next}`);
  }

  return createKeeper(
    {
      name: "lost requests",
      period: PERIOD,
      trouble: (error) => trouble({ kind: "lost-requests" }, error),
      look,
    },
    timer,
  );
}
