// The choice and the verdicts of the probes, against a model of a routed network.

import { expect, test } from "vitest";
import { type Ip, ip } from "#core/address/address.ts";
import { containsIp, parsePrefix } from "#core/address/prefix.ts";
import { type Echo, createRouteProbes } from "#broker/peers/route-probes.ts";
import { probeReports } from "#broker/peers/unrouted-reports.ts";
import { problemOf } from "#core/problems/table.ts";

const own = { block: parsePrefix("10.99.0.0/24")!, gateway: ip("10.99.0.1") };

/** Two routers lie between the nodes. No gateway answers, so only the TTL proves a route. */
function network(size: number, moved: Ip[] = []) {
  const targets = Array.from({ length: size }, (_, n) => {
    const part = `${n >> 8}.${n & 255}`;
    return {
      node: `n${n}`,
      address: ip(`198.18.${part}`),
      block: parsePrefix(`10.${part}.0/24`)!,
      probe: ip(`10.${part}.1`),
      source: undefined,
      isDiverted: false,
      moved,
    };
  });
  const state = { routed: (_node: string) => true, returns: true, isUp: true, packets: 0 };
  function answer({ from, to, ttl }: Echo) {
    state.packets += 1;
    const target = targets.find(({ address, probe }) => address === to || probe === to)!;
    if (!state.isUp || (from !== undefined && !state.returns)) return undefined;
    if (from === own.gateway && moved.some((one) => containsIp(own.block, one))) return undefined;
    if (to === target.address) return { isReply: true, from: to, ttl: 62 };
    if (ttl !== 3) return undefined;
    return {
      isReply: false,
      from: state.routed(target.node) ? target.address : ip("203.0.113.1"),
      ttl: 62,
    };
  }
  const probes = createRouteProbes(async (echoes) => echoes.map(answer));
  probes.set(targets, [own]);
  async function after(rounds: number) {
    for (let count = 0; count < rounds; count++) await probes.round();
    return probes.findings().map(({ target, outcome }) => `${target.node} ${outcome}`);
  }
  return { state, after };
}

test("a missing route is found in two rounds, and forgotten in one", async () => {
  const { state, after } = network(3);
  expect(await after(2)).toEqual([]);
  state.routed = (node) => node !== "n1";
  expect(await after(1)).toEqual([]);
  expect(await after(1)).toEqual(["n1 lost"]);
  state.routed = () => true;
  expect(await after(1)).toEqual([]);
});

test("a missing way back is told apart, and a node that stops answering is no missing route", async () => {
  const { state, after } = network(1);
  state.returns = false;
  expect(await after(2)).toEqual(["n0 no-return"]);
  state.returns = true;
  expect(await after(1)).toEqual([]);
  state.isUp = false;
  expect(await after(3)).toEqual([]);
});

test("a node that shares our gateway for a moved address is no missing way back", async () => {
  expect(await network(1, [ip("10.99.0.7")]).after(3)).toEqual([]);
  const { state, after } = network(1, [ip("10.98.0.7")]);
  state.returns = false;
  expect(await after(2)).toEqual(["n0 no-return"]);
});

test("with 1,000 peers a round stays small, and the findings still come and go at once", async () => {
  const { state, after } = network(1_000);
  state.routed = () => false;
  expect(await after(2)).not.toEqual([]);
  await after(48);
  state.routed = () => true;
  expect(await after(1)).toEqual([]);
  expect(state.packets).toBeLessThanOrEqual(51 * 20);
  state.routed = (node) => node !== "n999";
  expect(await after(260)).toEqual(["n999 lost"]);
});

test.each<[string, (echo: Echo) => "reply" | "ttl" | undefined, string[]]>([
  ["an open link", () => "reply", []],
  ["a link that drops other destinations", () => undefined, ["peer-routes/link"]],
  [
    "a link that drops other sources",
    ({ from }) => (from ? undefined : "reply"),
    ["peer-routes/link"],
  ],
  ["a node without a broker", ({ from }) => (from ? undefined : "ttl"), []],
  [
    "a node that admits only nodes' pings",
    ({ from, to }) => (!from ? "reply" : to.endsWith(".1") ? undefined : "ttl"),
    [],
  ],
])("on one link: %s", async (_, answer, keys) => {
  const address = ip("192.0.2.12");
  const probes = createRouteProbes(async (echoes) =>
    echoes.map((echo) => {
      const kind = echo.to === address ? "reply" : answer(echo);
      return kind && { isReply: kind === "reply", from: address, ttl: 64 };
    }),
  );
  const block = { block: parsePrefix("10.0.2.0/24")!, probe: ip("10.0.2.1"), moved: [] };
  probes.set(
    [{ ...block, node: "b", address, source: undefined, isDiverted: false, isOnLink: true }],
    [own],
  );
  for (const _round of [1, 2]) await probes.round();
  expect(probeReports(probes.findings())).toEqual(
    keys.map(() => problemOf("peer-routes/link", { nodes: "b" })),
  );
});
