// The keeper's rhythm: soon after a change, every ten seconds without one, as promptly against an opponent.

import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { type Mac, ip } from "#core/address/address.ts";
import type { NodeReport } from "#broker/node/apply.ts";
import type { NodeNetwork } from "#broker/node/desired.ts";
import { CHECK_PERIOD, createNodeKeeper } from "#broker/setup/node-keeper.ts";
import { nodeReports } from "#broker/setup/node-reports.ts";
import { Health } from "#broker/telemetry/health.ts";
import { quietTelemetry } from "#test/kit/services-on.ts";
import type { NodeMemory, NodePorts } from "#broker/node/machine.ts";

const network: NodeNetwork = {
  bridge: "cni0",
  gateway: ip("10.9.0.1"),
  subnet: { family: 4, base: 0x0a090000n, length: 24 },
  mtu: 1500,
  platform: "local",
  secondaryNics: [],
  masquerade: false,
  noMasqueradeCidrs: [],
  dropCidrs: [],
  dropInternalAccess: false,
  guestIsolation: false,
  manageIptables: false,
};

/** A machine with the bridge in place and its settings in a map. */
function fakeMachine(): { ports: NodePorts; settings: Map<string, string> } {
  const settings = new Map<string, string>();
  let memory: NodeMemory = { bootId: "boot", sysctls: {} };
  const address = { ip: network.gateway, length: 24, global: true, ours: true };
  const bridge = {
    index: 2,
    name: "cni0",
    kind: "bridge",
    up: true,
    mtu: 1500,
    mac: "02:cc:0a:09:00:01" as Mac,
    alias: "cocoon-net",
    isolated: false,
    addresses: [address],
  };
  const unexpected = () => Promise.reject(new Error("no link needs a change"));
  const ports: NodePorts = {
    links: {
      observe: () => Promise.resolve([bridge]),
      createBridge: unexpected,
      deleteLink: unexpected,
      setLink: unexpected,
      setPortFlags: unexpected,
      changeAddress: unexpected,
    },
    sysctls: {
      read: (key) => settings.get(key),
      write: (key, value) => void settings.set(key, value),
    },
    firewall: {
      observe: () => Promise.reject(new Error("not ours to manage")),
      restore: unexpected,
      dropEmpty: unexpected,
    },
    routing: { rules: () => Promise.resolve([]), changeRule: unexpected, exits: unexpected },
    ipv6: {
      firewall: { observe: unexpected, restore: unexpected, dropEmpty: unexpected },
      routing: { rules: unexpected, changeRule: unexpected, exits: unexpected },
    },
    deleteFlows: unexpected,
    tables: { list: () => Promise.resolve(undefined), write: unexpected, remove: unexpected },
    memory: { load: () => memory, save: (next) => void (memory = next) },
  };
  return { ports, settings };
}

const FORWARD = "net/ipv4/ip_forward";
let stop = new AbortController();

beforeEach(() => {
  stop = new AbortController();
  vi.useFakeTimers();
});
afterEach(() => {
  stop.abort();
  vi.useRealTimers();
});

function kept(wanted: () => NodeNetwork = () => network) {
  const { ports, settings } = fakeMachine();
  const reports: NodeReport[] = [];
  const contested: string[] = [];
  const troubles: string[] = [];
  const keeper = createNodeKeeper({
    network: () => Promise.resolve(wanted()),
    ports,
    now: Date.now,
    onReport: (report) => void reports.push(report),
    contested: (item) => void contested.push(item),
    trouble: (error) => void troubles.push(error.code),
  });
  void keeper.run(stop.signal);
  return { keeper, settings, reports, contested, troubles, ports };
}

it("repairs what the kernel does not tell of within a period, and what it tells of at once", async () => {
  const { keeper, settings, reports, contested, troubles } = kept();
  await keeper.apply();
  expect(reports).toHaveLength(1);
  settings.set(FORWARD, "0");
  await vi.advanceTimersByTimeAsync(CHECK_PERIOD);
  expect(settings.get(FORWARD)).toBe("1");
  settings.set(FORWARD, "0");
  for (let count = 0; count < 50; count++) keeper.touch();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(settings.get(FORWARD)).toBe("1");
  expect(reports.map((report) => report.made.length)).toEqual([10, 1, 1]);
  expect(contested).toEqual([]);

  for (let count = 0; count < 20; count++) {
    settings.set(FORWARD, "0");
    await vi.advanceTimersByTimeAsync(1_500);
    expect(settings.get(FORWARD)).toBe("1");
  }
  expect(contested).toEqual(["sysctl net.ipv4.ip_forward"]);
  expect(troubles).toEqual([]);
});

it("reports an opponent while it acts, and no longer", async () => {
  const { ports, settings } = fakeMachine();
  const health = new Health();
  const keeper = createNodeKeeper({
    network: () => Promise.resolve(network),
    ports,
    now: Date.now,
    ...nodeReports(health, quietTelemetry(Date.now), async () => undefined),
  });
  await keeper.apply();
  void keeper.run(stop.signal);
  for (let count = 1; count <= 6; count++) {
    // One reload of firewalld undoes an item several times.
    for (const pause of [2_000, 2_000, 4_000]) {
      settings.set(FORWARD, "0");
      await vi.advanceTimersByTimeAsync(pause);
    }
    expect(health.warnings().join().includes("keeps changing sysctl net.ipv4.ip_forward")).toBe(
      count >= 3,
    );
  }
  await vi.advanceTimersByTimeAsync(7 * CHECK_PERIOD);
  expect(health.warnings()).toEqual([]);
});

it("takes its own changes of mind for nobody else's", async () => {
  let block = 0;
  const { keeper, settings, contested } = kept(() => ({
    ...network,
    dropCidrs: [{ family: 4, base: BigInt(block) << 8n, length: 24 }],
  }));
  for (block = 1; block <= 5; block++) {
    settings.set(FORWARD, "0");
    await keeper.apply();
    expect(settings.get(FORWARD)).toBe("1");
  }
  expect(contested).toEqual([]);
});

it("is at work again as soon as somebody else's bridge has gone, however long that stood", async () => {
  const { keeper, settings, troubles, ports } = kept();
  const ours = await ports.links.observe();
  ports.links.observe = async () => ours.map((link) => ({ ...link, kind: "dummy" }));
  await vi.advanceTimersByTimeAsync(5 * CHECK_PERIOD);
  expect(troubles).toEqual(["foreign-bridge"]);
  expect(settings.size).toBe(0);
  ports.links.observe = async () => ours;
  keeper.touch();
  await vi.advanceTimersByTimeAsync(2_500);
  expect(settings.get(FORWARD)).toBe("1");
});

it("tells once of what cannot be repaired", async () => {
  const { keeper, settings, reports, troubles, ports } = kept();
  ports.sysctls.write = () => {
    throw new Error("read-only");
  };
  await keeper.apply();
  await vi.advanceTimersByTimeAsync(5 * CHECK_PERIOD);
  expect(settings.size).toBe(0);
  expect(reports).toHaveLength(1);
  expect(reports[0]?.problems.map(({ item }) => item)).toContain("sysctl net.ipv4.ip_forward");
  expect(troubles).toEqual([]);
});

it("warns of somebody else's bridge until that has gone", async () => {
  const { ports } = fakeMachine();
  const health = new Health();
  const keeper = createNodeKeeper({
    network: () => Promise.resolve(network),
    ports,
    now: Date.now,
    ...nodeReports(health, quietTelemetry(Date.now), async () => undefined),
  });
  await keeper.apply();
  const ours = await ports.links.observe();
  ports.links.observe = async () => ours.map((link) => ({ ...link, kind: "dummy" }));
  void keeper.run(stop.signal);
  await vi.advanceTimersByTimeAsync(CHECK_PERIOD);
  expect(health.warnings()).toEqual([expect.stringContaining("belongs to another program")]);
  ports.links.observe = async () => ours;
  await vi.advanceTimersByTimeAsync(CHECK_PERIOD);
  expect(health.warnings()).toEqual([]);
});

it("makes a change once when two callers ask for a check together", async () => {
  const { ports } = fakeMachine();
  const health = new Health();
  const keeper = createNodeKeeper({
    network: () => Promise.resolve(network),
    ports,
    now: Date.now,
    ...nodeReports(health, quietTelemetry(Date.now), async () => undefined),
  });
  const reports = await Promise.all([keeper.apply(), keeper.apply()]);
  expect(reports.map(({ made }) => made.length > 0)).toEqual([true, false]);
});
