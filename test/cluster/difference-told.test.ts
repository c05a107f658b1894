// What a node tells people of the central store: events, and warnings in `status`.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { createTelemetry } from "#broker/telemetry/telemetry.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { type SmallCluster, smallCluster } from "#test/kit/small-cluster.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { joinedNode } from "#test/kit/joined-node.ts";

/** Node `one` becomes a member, and has time until it ends to tell what it sees. */
async function memberOf(cluster: SmallCluster) {
  await using undo = new AsyncDisposableStack();
  const folder = undo.use(await temporaryFolder());
  let log = "";
  const telemetry = createTelemetry({
    level: "info",
    now: Date.now,
    destination: { write: (line) => void (log += line) },
  });
  const { part, health } = await joinedNode(cluster.address, folder.path, "local", telemetry);
  const stop = new AbortController();
  const running = part.run(stop.signal);
  undo.defer(() => running);
  undo.defer(() => stop.abort());
  const held = undo.move();
  return {
    health,
    telemetry,
    log: () => log,
    [Symbol.asyncDispose]: () => held.disposeAsync(),
  };
}

test("an address that it has otherwise is logged, kept for those who ask for events, and counted (NODE-43)", async () => {
  await using cluster = await smallCluster();
  await cluster.put(cluster.central.keys.config, CONFIG);
  await cluster.lease("10.1.7.5", "two");
  await using member = await memberOf(cluster);
  const { telemetry } = member;
  const seen = () => telemetry.recent("10.1.7.5").length > 0 && telemetry.recent();
  const [event] = await waitFor(seen, { what: "the event" });
  const told = { event: "store.differed", stored: "leased on two (epoch 1)", ledger: "free" };
  expect(event).toMatchObject(told);
  expect(member.log()).toContain("the central store had 10.1.7.5 as leased on two (epoch 1)");
  expect(await telemetry.metrics.text()).toContain(
    'cocoon_net_events_total{event="store.differed"} 1',
  );
});

test("an address that nobody brings here is a warning with the command that does, until it is there", async () => {
  await using cluster = await smallCluster();
  const { keys } = cluster.central;
  await cluster.put(keys.config, CONFIG);
  const key = keys.moves(ip("10.1.9.5"));
  await cluster.put(key, {
    step: "moving",
    from: { node: "two", epoch: 1 },
    to: { node: "one", epoch: 1 },
    places: [],
    home: { subnet: "10.1.9.0/24", gateway: "10.1.9.1" },
    since: "2026-01-01T00:00:00Z",
  });
  await using member = await memberOf(cluster);
  const isTold = () =>
    member.health.warnings().join().includes("cocoon-net move 10.1.9.5 --to one");
  await waitFor(isTold, { what: "the warning" });
  await cluster.put(key);
  await waitFor(() => !isTold(), { what: "its end" });
});
