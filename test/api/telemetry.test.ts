// Events told once: one log line, one metric, one entry among the recent ones; and the metrics' names.

import { describe, expect, vi, test } from "vitest";
import { createMetrics } from "#broker/telemetry/metrics.ts";
import type { LogLevel } from "#broker/telemetry/event-levels.ts";
import { RECENT_EVENTS, createTelemetry } from "#broker/telemetry/telemetry.ts";
import { ip, parseMac } from "#core/address/address.ts";
import type { BusinessEvent } from "#core/events.ts";
import type { Owner } from "#core/ledger/lease.ts";

const address = ip("10.88.100.7");
const mac = parseMac("52:54:00:00:00:07") ?? expect.unreachable();
const guest: Owner = { kind: "guest", mac };
const bound: BusinessEvent = {
  event: "lease.bound",
  ip: address,
  owner: guest,
  pool: "node",
  renewed: false,
};

function start(level: LogLevel = "debug") {
  const lines: string[] = [];
  const telemetry = createTelemetry({
    level,
    now: () => 1_795_233_600_000,
    destination: { write: (line: string) => lines.push(line) },
  });
  return {
    telemetry,
    lines,
    parsed: () => lines.map((line) => JSON.parse(line) as Record<string, unknown>),
  };
}

const all: readonly [BusinessEvent, level: string, text: string][] = [
  [bound, "info", "10.88.100.7 given to VM 52:54:00:00:00:07"],
  [{ ...bound, renewed: true }, "debug", "10.88.100.7 renewed by VM 52:54:00:00:00:07"],
  [
    { event: "lease.released", ip: address, owner: guest, reason: "expired" },
    "info",
    "10.88.100.7 released by VM 52:54:00:00:00:07 (expired)",
  ],
  [
    { event: "lease.released", ip: address, reason: "route-failed" },
    "error",
    "10.88.100.7 released by nobody (route-failed)",
  ],
  [{ event: "lease.freed", ip: address }, "debug", "10.88.100.7 is free again"],
  [
    { event: "lease.quarantined", ip: address, reason: "decline" },
    "warn",
    "10.88.100.7 quarantined (decline)",
  ],
  [
    { event: "lease.found", ip: address, evidence: "route" },
    "warn",
    "in use without a record (seen by route)",
  ],
  [
    { event: "cooling.shortened", ip: address, pool: "node" },
    "info",
    "no other address was free in pool node",
  ],
  [
    { event: "cooling.requested", ip: address, pool: "node", owner: guest, last: "nobody" },
    "info",
    "VM 52:54:00:00:00:07 asked for it, last held by nobody",
  ],
  [{ event: "pool.exhausted", pool: "node" }, "warn", "no address is free in pool node"],
  [
    { event: "attachment.refused", reason: "stale-call", containerId: "web-1" },
    "warn",
    "container web-1",
  ],
  [
    { event: "dhcp.refused", mac, reason: "wrong-subnet" },
    "warn",
    "52:54:00:00:00:07 refused (wrong-subnet)",
  ],
];

describe("an event", () => {
  test.each(all)("%o", async (event, level, text) => {
    const { telemetry, parsed } = start();
    const heard: unknown[] = [];
    telemetry.subscribe((recorded) => heard.push(recorded));
    telemetry.record(event);
    expect(parsed()).toEqual([
      expect.objectContaining({ level, event: event.event, msg: expect.stringContaining(text) }),
    ]);
    expect(telemetry.recent()).toEqual([
      expect.objectContaining({ at: 1_795_233_600_000, event: event.event }),
    ]);
    expect(heard).toEqual(telemetry.recent());
    expect(await telemetry.metrics.text()).toContain(
      `cocoon_net_events_total{event="${event.event}"} 1`,
    );
  });

  test("below the level is counted, not logged", async () => {
    const { telemetry, lines } = start("error");
    telemetry.record(bound);
    expect(lines).toEqual([]);
    expect(await telemetry.metrics.text()).toContain('cocoon_net_dhcp_lease_total{result="ok"} 1');
  });

  test("the recent ones are bounded and in order, by address where asked", () => {
    const { telemetry } = start("error");
    for (let number = 0; number < RECENT_EVENTS + 10; number++)
      telemetry.record({ event: "lease.freed", ip: ip(`10.0.${number >> 8}.${number & 255}`) });
    const recent = telemetry.recent();
    expect([recent.length, recent[0]?.["ip"], recent.at(-1)?.["ip"]]).toEqual([
      RECENT_EVENTS,
      "10.0.0.10",
      "10.0.16.9",
    ]);
    expect(telemetry.recent("10.0.1.0").length).toBe(1);
    expect(telemetry.recent("10.0.0.1")).toEqual([]);
  });

  test("a subscription ends", () => {
    const { telemetry } = start("error");
    const heard: unknown[] = [];
    const end = telemetry.subscribe((event) => heard.push(event));
    end();
    telemetry.record(bound);
    expect(heard).toEqual([]);
  });
});

describe("the metrics", () => {
  const observed = {
    since: 0,
    pools: [],
    blocks: 3,
    isGrowing: false,
    activeGuestLeases: 0,
    spoolDepth: 0,
    serving: true,
    warnings: [],
    dhcpReceived: {},
    dhcpDropped: new Map<string, number>(),
  };

  test("tell of the cluster on a node that has a central store, and on no other", async () => {
    const alone = createMetrics();
    alone.observe(() => observed);
    expect(await alone.text()).not.toContain("cocoon_net_cluster");
    const metrics = createMetrics();
    let cluster = { member: true, lag: 0, unsynced: 0 };
    metrics.observe(() => ({ ...observed, cluster }));
    expect(await metrics.text()).toContain("cocoon_net_cluster_member 1");
    cluster = { member: false, lag: 12, unsynced: 3 };
    const text = await metrics.text();
    for (const line of ["member 0", "lag_seconds 12", "unsynced 3", "blocks 3"])
      expect(text).toContain(`cocoon_net_cluster_${line}\n`);
  });

  test("count the leases once for each scrape", async () => {
    const metrics = createMetrics();
    let readings = 0;
    metrics.observe(() => ({ ...observed, spoolDepth: ++readings }));
    const before = readings;
    for (const scrape of [1, 2]) {
      expect(await metrics.text()).toContain(`cocoon_net_spool_depth ${before + scrape}\n`);
      expect(readings).toBe(before + scrape);
    }
  });

  test("keep the Go version's names and add ours", async () => {
    const metrics = createMetrics();
    metrics.observe(() => ({
      since: 1_790_000_000_400,
      pools: [
        {
          pool: "node",
          available: 251,
          states: { free: 250, offered: 0, leased: 2, cooling: 1, quarantined: 0 },
        },
      ],
      blocks: 1,
      isGrowing: true,
      activeGuestLeases: 1,
      spoolDepth: 3,
      serving: true,
      warnings: ["mirror"],
      dhcpReceived: { discover: 5, request: 4 },
      dhcpDropped: new Map([["rate", 1]]),
    }));
    metrics.event({ event: "dhcp.refused", mac, reason: "exhausted" });
    metrics.cniCall("ADD", "ok", 0.0007);
    metrics.commit("ok", 4, 0.0002);
    metrics.nodeRepair("route");
    const text = await metrics.text();
    for (const line of [
      'cocoon_net_dhcp_lease_total{result="ok"} 0',
      'cocoon_net_dhcp_lease_total{result="failed"} 1',
      "cocoon_net_dhcp_pool_available 250",
      "cocoon_net_dhcp_lease_active 1",
      "cocoon_net_spool_depth 3",
      "cocoon_net_pool_growing 1",
      "cocoon_net_serving 1",
      'cocoon_net_warnings{about="mirror"} 1',
      "process_start_time_seconds 1790000000",
      'cocoon_net_addresses{pool="node",state="cooling"} 1',
      'cocoon_net_cni_duration_seconds_count{verb="ADD",result="ok"} 1',
      'cocoon_net_commit_duration_seconds_count{result="ok"} 1',
      "cocoon_net_committed_changes_total 4",
      'cocoon_net_node_repairs_total{item="route"} 1',
      'cocoon_net_dhcp_packets_total{type="discover"} 5',
      'cocoon_net_dhcp_dropped_total{reason="rate"} 1',
    ])
      expect(text).toContain(line);
  });
});

test("a deferred event is logged at the end of the turn, or before a later event", async () => {
  const { telemetry, parsed } = start();
  const logged = () => parsed().map(({ event }) => event);
  telemetry.recordSoon(bound);
  telemetry.record({ event: "lease.freed", ip: address });
  telemetry.recordSoon(bound);
  expect(logged()).toEqual(["lease.bound", "lease.freed"]);
  await new Promise((resolve) => setImmediate(resolve));
  expect(logged()).toEqual(["lease.bound", "lease.freed", "lease.bound"]);
});

test("the events of a burst follow it, and no reader misses them meanwhile", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  using _timers = { [Symbol.dispose]: () => void vi.useRealTimers() };
  const { telemetry, parsed } = start();
  async function burst() {
    const before = parsed().length;
    telemetry.recordSoon(bound);
    telemetry.recordSoon(bound);
    await new Promise((resolve) => setImmediate(resolve));
    expect(parsed()).toHaveLength(before);
  }
  await burst();
  vi.advanceTimersByTime(100);
  expect(parsed()).toHaveLength(2);
  await burst();
  expect(await telemetry.metrics.text()).toContain(
    'cocoon_net_events_total{event="lease.bound"} 4',
  );
  await burst();
  expect(telemetry.recent()).toHaveLength(6);
});
