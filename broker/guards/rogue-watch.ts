// Task: finds other DHCP servers on the bridge. They are told of, not fought: who runs one must end it.

import type { Mac } from "#core/address/address.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { Clock } from "#core/ports.ts";
import { MINUTE, type Millis, SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import { type OtherServer, otherServer, probe } from "#broker/dhcp/rogue.ts";
import type { ReplyTap } from "#broker/dhcp/socket-port.ts";
import type { Health, ProblemReport } from "#broker/telemetry/health.ts";
import type { Task } from "#broker/task.ts";
import { createKeeper } from "#broker/keeper.ts";
import type { Telemetry } from "#broker/telemetry/telemetry.ts";
import { type ReportTrouble, whileItLasts } from "#broker/problems.ts";

/** Between two looks at what was heard. */
const LOOK_PERIOD = 10 * SECOND;
/** How often we ask for an address ourselves: a server may answer only the one who asked, unheard by others. */
export const PROBE_PERIOD = 5 * MINUTE;
/** Not heard for this long: gone. Three questions went unanswered. */
export const FORGET_TIME = 16 * MINUTE;
/** Servers that are remembered. Whoever answers under more names than this is known by the first of them. */
export const SERVER_LIMIT = 64;

export interface RogueServer extends OtherServer {
  /** Name of its port, as far as known. */
  readonly port: string;
}
export interface RogueWatchOptions {
  readonly tap: ReplyTap;
  readonly now: () => Millis;
  readonly random: () => number;
  readonly portOf: (mac: Mac) => string;
  readonly emit: (event: BusinessEvent) => void;
  /** It is there; told once. */
  readonly found: (server: RogueServer) => void;
  readonly gone: (server: RogueServer) => void;
  readonly trouble: ReportTrouble;
}
export interface RogueWatch extends Task {
  servers(): readonly RogueServer[];
  /** One look, as the task makes them. */
  look(): void;
}

export function createRogueWatch(options: RogueWatchOptions): RogueWatch {
  const { tap, now, random } = options;
  const known = new Map<string, RogueServer & { readonly heard: Millis }>();
  let asked: Millis | undefined;

  const remember = (other: OtherServer): void => {
    const key = `${other.mac} ${other.server}`;
    const before = known.get(key);
    if (before === undefined && known.size >= SERVER_LIMIT) return;
    const port = options.portOf(other.mac);
    known.set(key, { ...other, port, heard: now() });
    if (before !== undefined) return;
    options.emit({ event: "dhcp.rogue", mac: other.mac, server: other.server, port });
    options.found({ ...other, port });
  };
  const look = (): void => {
    if (asked === undefined || now() - asked >= PROBE_PERIOD || now() < asked) {
      asked = now();
      tap.ask((mac) => probe(mac, Math.floor(random() * 2 ** 32)));
    }
    for (const heard of tap.hear()) {
      const other = otherServer(heard);
      if (other !== undefined) remember(other);
    }
    for (const [key, server] of known) {
      if (now() - server.heard < FORGET_TIME) continue;
      known.delete(key);
      options.gone(server);
    }
  };
  const keeper = createKeeper({
    name: "rogue watch",
    period: LOOK_PERIOD,
    ...whileItLasts(options.trouble, "rogue-watch"),
    look: async () => look(),
  });
  return {
    ...keeper,
    look,
    servers: () =>
      [...known.values()].map(({ mac: of, server, port }) => ({ mac: of, server, port })),
  };
}

/** The watch as the broker runs it: what it finds is an event, and a warning as long as it is there. */
export function rogueWatchOf(options: {
  readonly tap: ReplyTap;
  readonly clock: Clock;
  readonly telemetry: Pick<Telemetry, "record">;
  readonly health: Pick<Health, "warn" | "clear">;
  readonly seenOn: (mac: Mac) => string | undefined;
  readonly trouble: ReportTrouble;
}): RogueWatch {
  const { tap, clock, telemetry, health, seenOn, trouble } = options;
  const report = (): void =>
    health.warn("other DHCP servers", () => watch.servers().map(describeRogue));
  const watch: RogueWatch = createRogueWatch({
    tap,
    now: () => clock.now(),
    random: Math.random,
    portOf: (mac) => seenOn(mac) ?? "unknown",
    emit: (event) => telemetry.record(event),
    found: report,
    gone: report,
    trouble,
  });
  return watch;
}

const describeRogue = ({ mac, server, port }: RogueServer): ProblemReport => ({
  ...problemOf("other DHCP servers", { server, mac, port }),
  port,
  mac,
});
