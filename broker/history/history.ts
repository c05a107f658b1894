// Task: records ended leases, events and the pool's use, and answers questions about them.

import type { HistoryAnswer, HistoryQuery, Holding } from "#api/history.ts";
import type { Forecast } from "#api/problems.ts";
import type { Ip } from "#core/address/address.ts";
import type { Pool } from "#core/address/range.ts";
import { BrokerError, asError } from "#core/errors.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { Ledger } from "#core/ledger/ledger.ts";
import type { Lease } from "#core/ledger/lease.ts";
import type { Change } from "#core/ledger/record.ts";
import { oneAtATime } from "#core/one-at-a-time.ts";
import { DAY, HOUR, MINUTE, type Millis, SECOND } from "#core/time.ts";
import { problemOf } from "#core/problems/table.ts";
import type { Config } from "#config/load.ts";
import { type PortOf, type StateOf, nameOf, poolView } from "#broker/api/views.ts";
import { createKeeper } from "#broker/keeper.ts";
import type { Task } from "#broker/task.ts";
import { levelOf } from "#broker/telemetry/event-levels.ts";
import type { ProblemReport } from "#broker/telemetry/health.ts";
import type { Client, Telemetry } from "#broker/telemetry/telemetry.ts";
import { FORECAST_WINDOW, type UseSample, forecast } from "./forecast.ts";
import { createHistoryWriter } from "./history-writer.ts";
import { endedBy, holdingOf, presentHoldings } from "./holdings.ts";
import { readHistory, readUse } from "./read-history.ts";

/** A killed broker loses the entries of this last moment. */
const WRITE_DELAY = SECOND / 5;
const SAMPLE_EVERY = 2 * MINUTE;
/** Lost entries are reported for this long. */
const LOSS_SHOWN = 10 * MINUTE;
const MAX_QUERIES = 16;

export interface HistoryOptions {
  readonly config: Pick<Config, "historyPath" | "historyDays" | "historyMib">;
  readonly clock: { now(): Millis; ahead(): Millis };
  readonly pool: Pool;
  readonly ledger: Ledger;
  readonly onCommit: (
    action: (changes: readonly Change[], inverses: readonly (readonly Change[])[]) => void,
  ) => void;
  readonly telemetry: Telemetry;
  readonly portOf: PortOf;
  readonly stateOf: StateOf;
}

/** All times are those of the wall clock. */
export interface History extends Task, AsyncDisposable {
  query(query: HistoryQuery): Promise<HistoryAnswer>;
  /** The pool's use over the last week, ending with the present. Each sample holds until the next. */
  use(): readonly UseSample[];
  forecast(): Forecast;
  /** Set while entries are being lost. */
  problem(): ProblemReport | undefined;
}

export function openHistory(options: HistoryOptions): History {
  const { config, clock, pool, ledger, telemetry, portOf } = options;
  const folder = config.historyPath;
  const now = (): Millis => clock.now() + clock.ahead();
  const retention = {
    folder,
    maxBytes: config.historyMib * 2 ** 20,
    maxAge: config.historyDays * DAY,
  };
  const writer = createHistoryWriter(retention, now, lost);
  const keeper = createKeeper({ name: "history", settle: WRITE_DELAY, look });
  /** The holders whose release has not been reported yet: a cooling address has no name. */
  const released = new Map<Ip, Client>();
  /** The port of each VM's lease. A tap is usually gone long before the lease ends. */
  const lastPorts = new Map<Ip, string | undefined>();
  const holdingFor = (lease: Lease): Holding =>
    holdingOf(lease, clock.ahead(), (mac) => portOf(mac) ?? lastPorts.get(lease.ip));
  let samples: UseSample[] | undefined;
  let loss = { at: -Infinity, reason: "" };
  let queries = 0;
  const inTurn = oneAtATime();

  function lost(reason: string): void {
    if (clock.now() - loss.at > LOSS_SHOWN)
      telemetry.log.warn(`history entries were lost: ${reason}`);
    loss = { at: clock.now(), reason };
  }

  function sample(): UseSample {
    const { size, available, offered } = poolView(ledger, pool);
    // Offers come and go, so they count only when they take the last addresses.
    const left = available === 0 ? 0 : available + offered;
    return { at: now(), used: Math.max(0, size - left), size };
  }

  async function look(): Promise<Millis> {
    samples ??= await readUse(folder, now() - FORECAST_WINDOW).catch((thrown: unknown) => {
      lost(asError(thrown).message);
      return [];
    });
    const age = Math.abs(now() - (samples.at(-1)?.at ?? 0));
    if (age >= SAMPLE_EVERY) {
      const next = sample();
      samples = [
        ...samples.filter(({ at }) => at >= next.at - FORECAST_WINDOW && at < next.at),
        next,
      ];
      writer.add("use", next);
      released.clear();
    }
    await writer.flush();
    return age < SAMPLE_EVERY ? SAMPLE_EVERY - age : HOUR;
  }

  function clientOf(event: BusinessEvent): Client {
    const ip = "ip" in event ? event.ip : undefined;
    if (event.event === "lease.released") {
      const holder = released.get(event.ip);
      released.delete(event.ip);
      return holder ?? {};
    }
    const sender = "mac" in event ? event.mac : undefined;
    const lease = sender === undefined ? ip && ledger.lease(ip) : ledger.heldByGuest(sender)[0];
    const mac = sender ?? lease?.mac;
    return { name: lease && nameOf(lease), mac, port: mac && portOf(mac) };
  }

  options.onCommit((_changes, inverses) => {
    for (const lease of endedBy(inverses, ledger)) {
      const holding = holdingFor(lease);
      lastPorts.delete(lease.ip);
      const { name, mac, port } = holding;
      holding.ended = now();
      released.set(lease.ip, { name, mac, port });
      writer.add(
        "holdings",
        holding,
        `lease ${holding.kind === "guest" ? (port ?? mac) : (name ?? holding.owner)}`,
      );
      keeper.touch();
    }
  });
  telemetry.identifyBy(clientOf);
  telemetry.subscribe((recorded, event) => {
    if (
      event.event === "lease.bound" &&
      event.owner.kind === "guest" &&
      recorded.port !== undefined
    )
      lastPorts.set(event.ip, recorded.port);
    if (levelOf(event) === "debug") return;
    // A guest can invent MACs and names, but not a port. A pod gets a new port with each sandbox.
    const owner = "owner" in event ? event.owner : undefined;
    const client =
      owner?.kind === "container"
        ? (recorded.name ?? owner.containerId)
        : (recorded.port ?? (owner?.kind === "guest" ? owner.mac : event.event));
    writer.add("events", { ...recorded, at: recorded.at + clock.ahead() }, client);
    keeper.touch();
  });

  function flushAll(): Promise<void> {
    telemetry.flush();
    return writer.flush();
  }

  async function answer(query: HistoryQuery): Promise<HistoryAnswer> {
    // Copied before the flush: a lease that ends meanwhile must be in one of the two.
    const leases = query.only === "events" ? [] : [...ledger.leases()];
    await flushAll();
    return readHistory(
      folder,
      query,
      presentHoldings(leases, (lease) => ({
        ...holdingFor(lease),
        vmState: options.stateOf(lease),
      })),
    );
  }

  return {
    name: keeper.name,
    run(signal) {
      for (const { ip, state, owner } of ledger.leases())
        if (state === "leased" && owner.kind === "guest") lastPorts.set(ip, portOf(owner.mac));
      return keeper.run(signal);
    },
    async query(query) {
      if (queries >= MAX_QUERIES)
        throw new BrokerError(
          "overloaded",
          `the limit of ${MAX_QUERIES} waiting history queries is reached`,
          { hint: "try again in a moment" },
        );
      queries++;
      // One at a time: commits use the same thread pool.
      return inTurn(() => answer(query)).finally(() => queries--);
    },
    use: () => [...(samples ?? []), sample()],
    forecast: () => forecast(samples ?? [], sample()),
    problem: () =>
      clock.now() - loss.at > LOSS_SHOWN ? undefined : problemOf("history", { why: loss.reason }),
    [Symbol.asyncDispose]: flushAll,
  };
}
