// A node goes from the Go version to ours, back, and to ours again: nobody's address changes, and none is doubled.

import { expect, it } from "vitest";
import { z } from "zod";
import type { Mac } from "#core/address/address.ts";
import { guest } from "#test/kit/book.ts";
import { COCOON_NET } from "#test/kit/broker-process.ts";
import { addressOf } from "#test/kit/plugin-call.ts";
import { leasesOf } from "#test/kit/contradictions.ts";
import { type LeasingNode, startLeasingNode, refusalOf } from "#test/kit/leasing-node.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { type GoLease, goPool, goTime, readGoLeases, writeGoLeases } from "./go-files.ts";

const macOf = (number: number): Mac => `02:69:00:00:00:0${number}` as Mac;
const [stays, leaves, moves, comes, takes] = [1, 2, 3, 4, 5].map(macOf) as [
  Mac,
  Mac,
  Mac,
  Mac,
  Mac,
];
/** That file says nothing of iptables, which the Go version always keeps. */
const asGoLeftIt = { pool: goPool, daemon: ["--skip-iptables"] };
const POOL = 13;
const FAR = 2_099;

const warnings = z.object({ warnings: z.array(z.string()) });

it("keeps every address over the whole way (NODE-19)", async () => {
  const fromGo: GoLease[] = [
    { mac: stays, ip: "10.94.0.2", expiry: goTime(20) },
    { mac: leaves, ip: "10.94.0.3", expiry: goTime(21, 0) },
    { mac: moves, ip: "10.94.0.9", expiry: goTime(22) },
    // Ended while nobody looked: free again.
    { mac: macOf(9), ip: "10.94.0.4", expiry: goTime(-1) },
  ];
  await using node = await startLeasingNode({
    ...asGoLeftIt,
    prepare: ({ paths }) => writeGoLeases(paths.state, fromGo),
  });
  for (const { mac, ip } of fromGo.slice(0, 3)) node.book.held(guest(mac), ip);
  await node.agree();
  for (const mac of [stays, leaves, moves]) await node.reclaim(mac);
  const pod = await node.add("pod");
  await node.agree();

  expect(await node.broker.stop()).toBe(0);
  const left = await readGoLeases(node.broker.paths.state);
  expect(left.map(({ ip }) => ip).toSorted()).toEqual(
    [...fromGo.slice(0, 3).map(({ ip }) => ip), pod].toSorted(),
  );
  // A Go daemon gives an address away when its lease has ended: a container's never does.
  expect(new Date(left.find(({ ip }) => ip === pod)?.expiry ?? 0).getFullYear()).toBeGreaterThan(
    FAR,
  );

  // The Go version runs: one guest leaves, one comes, and one address goes to another guest.
  await writeGoLeases(node.broker.paths.state, [
    ...left.filter(({ mac }) => mac !== leaves && mac !== moves),
    { mac: comes, ip: "10.94.0.12", expiry: goTime(23) },
    { mac: takes, ip: "10.94.0.9", expiry: goTime(23) },
  ]);
  node.book.gone(guest(leaves));
  node.book.gone(guest(moves));
  node.book.held(guest(comes), "10.94.0.12");
  node.book.held(guest(takes), "10.94.0.9");
  await node.broker.start();
  await node.agree();
  for (const mac of [stays, comes, takes]) await node.reclaim(mac);
  expect(await warningsOf(node)).toEqual([]);
  expect((await node.check("pod")).code).toBe(0);
  await nothingDoubled(node);
});

it("never takes a container's address for a row of the Go version", async () => {
  await using node = await startLeasingNode(asGoLeftIt);
  const pod = await node.add("pod");
  await node.broker.stop();
  await writeGoLeases(node.broker.paths.state, [{ mac: takes, ip: pod, expiry: goTime(23) }]);
  await node.broker.start();
  await node.agree();
  expect((await node.check("pod")).code).toBe(0);
  expect((await warningsOf(node)).join("\n")).toContain(pod);
});

it("finds the leases in the Go version's own place when the state folder is another", async () => {
  await using folder = await temporaryFolder();
  await writeGoLeases(folder.path, [
    { mac: stays, ip: "10.94.0.5", expiry: goTime(20) },
    { mac: leaves, ip: "10.99.0.5", expiry: goTime(20) },
  ]);
  // For this one broker alone the machine's /var/lib and /run are others.
  const elsewhere = `mount -t tmpfs none /var/lib && mount -t tmpfs none /run && mkdir -p /var/lib/cocoon &&
    cp -r "$0" /var/lib/cocoon/net && exec "$@"`;
  await using node = await startLeasingNode({
    ...asGoLeftIt,
    command: ["unshare", "--mount", "sh", "-c", elsewhere, folder.path, COCOON_NET, "daemon"],
  });
  node.book.held(guest(stays), "10.94.0.5");
  await node.agree();
  await node.reclaim(stays);
  expect(node.broker.logs()).toContain(
    "/var/lib/cocoon/net/leases.json was changed by another program and was imported: new leases 1, ended 0, not of this pool 1",
  );
  await node.broker.stop();
  await node.broker.start();
  expect(node.broker.logs().split("was imported")).toHaveLength(2);
});

it("takes its own mirror for its own, however it was stopped", async () => {
  await using node = await startLeasingNode(asGoLeftIt);
  await node.add("pod");
  await node.bind(stays);
  await node.broker.kill();
  await node.broker.start();
  await node.broker.stop();
  await node.broker.start();
  await node.agree();
  expect(node.broker.logs()).not.toContain("was changed by another program");
});

async function warningsOf(node: LeasingNode): Promise<readonly string[]> {
  const { body } = await node.broker.ask("GET", "/v1/status");
  return warnings.parse(body).warnings;
}

/** Takes all that is left: nothing comes twice. */
async function nothingDoubled(node: LeasingNode): Promise<void> {
  const held = (await leasesOf(node.broker))
    .filter(({ state }) => state === "leased")
    .map(({ ip }) => ip);
  const given: string[] = [];
  for (;;) {
    const done = await node.call({ verb: "ADD", id: `rest-${given.length}` });
    if (done.code !== 0) {
      expect(refusalOf(done).code).toBe(11);
      break;
    }
    given.push(addressOf(done));
  }
  expect(given).toHaveLength(POOL - held.length);
  expect(new Set([...given, ...held]).size).toBe(POOL);
}
