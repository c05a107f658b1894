// The forecast, and which states of a pool and which refusals become problems.

import { expect, test } from "vitest";
import { forecast } from "#broker/history/forecast.ts";
import { Health } from "#broker/telemetry/health.ts";
import { listProblems } from "#broker/telemetry/problems.ts";
import { unacceptedOffers, watchRefusals } from "#broker/telemetry/refusals.ts";
import { createTelemetry } from "#broker/telemetry/telemetry.ts";
import { ip } from "#core/address/address.ts";
import { DAY, HOUR, MINUTE } from "#core/time.ts";
import { client } from "#test/kit/client-packet.ts";

function forecastOf(hours: number, usedAt: (hour: number) => number) {
  const sample = (hour: number) => ({ at: hour * HOUR, used: Math.round(usedAt(hour)), size: 250 });
  return forecast(
    Array.from({ length: hours * 30 }, (_, index) => sample(index / 30)),
    sample(hours),
  );
}

test.each<[string, number, (hour: number) => number, RegExp]>([
  ["ten a day", 168, (hour) => 100 + hour / 2.4, /about 8 days/],
  [
    "a leak that began an hour ago",
    168,
    (hour) => 50 + Math.max(0, hour - 167) * 100,
    /about (59|60|61) min/,
  ],
  ["one deployment", 48, (hour) => (hour < 24 ? 10 : 200), /no steady growth/],
  [
    "the morning of a daily cycle",
    168,
    (hour) => 100 + 20 * Math.sin((hour * Math.PI) / 12),
    /no steady growth/,
  ],
  ["three addresses in a week", 168, (hour) => 10 + hour / 50, /not full within a year/],
  ["falling use", 48, (hour) => 200 - hour, /no steady growth/],
  ["constant use", 48, () => 200, /no steady growth/],
  ["a new node", 0.1, (hour) => hour * 100, /no forecast yet/],
])("forecast of %s", (_, hours, usedAt, text) => {
  expect(forecastOf(hours, usedAt).text).toMatch(text);
});

test.each([
  [{ free: 10 }, []],
  [{ free: 9 }, ["pool-filling"]],
  [{ free: 50, freeMib: 0 }, ["disk-full"]],
  [{ free: 0, cooling: 50 }, []],
  [{ free: 0 }, ["pool-full"]],
  [{ free: 40, fullAt: HOUR }, ["pool-filling"]],
  [{ free: 40, fullAt: 2 * DAY }, []],
  [{ free: 0, isGrowing: true }, []],
  [{ free: 0, isGrowing: true, stuck: true }, ["pool-full", "growth"]],
])("a pool of 100 with %o has %o", (given, codes) => {
  const { fullAt, isGrowing, stuck, freeMib, ...counts } = {
    cooling: 0,
    fullAt: undefined,
    isGrowing: false,
    stuck: false,
    freeMib: 100,
    ...given,
  };
  const health = new Health();
  health.notServing = undefined;
  if (stuck) health.warn("growth", "no block is free");
  const pool = {
    name: "node",
    subnet: "",
    size: 100,
    leased: 100 - counts.free - counts.cooling,
    offered: 0,
    quarantined: 0,
    available: counts.free + counts.cooling,
    ...counts,
  };
  const problems = listProblems({
    health,
    pool,
    isGrowing,
    forecast: { trend: "", text: "", fullAt },
    enlarge: { next: "", commands: [] },
    cluster: undefined,
    refused: [],
    history: undefined,
    disk: { folder: "/state", freeBytes: freeMib * 2 ** 20 },
    changed: [],
    now: 0,
  });
  expect(problems.map(({ code }) => code)).toEqual(codes);
});

test("a port that invents MACs is one refused client, and refusals expire", () => {
  let now = 0;
  const telemetry = createTelemetry({ level: "error", now: () => now });
  const refused = watchRefusals(
    telemetry,
    () => now,
    () => false,
  );
  telemetry.record({ event: "pool.exhausted", pool: "node", name: "shop/db-0" });
  for (let number = 0; number < 256; number++)
    telemetry.record({ event: "dhcp.limited", mac: client(number), port: "tap9", limit: 32 });
  expect(refused()).toMatchObject([{ port: "tap9" }, { what: "Pod shop/db-0 got no address" }]);
  now += 11 * MINUTE;
  expect(refused()).toEqual([]);
});

test("an offer that is not requested becomes a problem after five seconds, once for each port", () => {
  const offers = [1, 2].map((number) => ({
    ip: ip(`10.0.0.${number}`),
    pool: "node",
    mac: client(number),
    since: 0,
    until: MINUTE,
  }));
  const listedAt = (now: number) => unacceptedOffers(offers, () => "tap1", now);
  expect([listedAt(4_000), listedAt(MINUTE)]).toEqual([[], []]);
  expect(listedAt(5_000)).toMatchObject([{ code: "offer-unaccepted", port: "tap1" }]);
});

test("dropped messages with invented MACs are one problem, and none for a VM that has a lease", () => {
  const telemetry = createTelemetry({ level: "error", now: () => 0 });
  const refused = watchRefusals(
    telemetry,
    () => 0,
    (mac) => mac === client(3),
  );
  for (const number of [1, 2, 3])
    telemetry.record({
      event: "dhcp.dropped",
      reason: "relay",
      mac: client(number),
      suppressed: 0,
    });
  expect(refused()).toMatchObject([{ mac: client(2), why: expect.stringContaining("relay") }]);
});
