// The central store in an etcd that is newer than the distribution's: all that the tests ask of that one. It is built from its module,
// by Go.

import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { parseEtcdAddress } from "#cluster/stores/etcd/address.ts";
import { inspectEtcdStore } from "#cluster/stores/etcd/inspect.ts";
import { put } from "#test/kit/central-client.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { run, start } from "#test/kit/process.ts";
import { reservePort } from "#test/kit/reserved-port.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import { etcdContract, etcdUnderFaults, etcdWithLogin } from "#test/stores/etcd-contract.ts";
import { etcdWorld } from "#test/stores/etcd-world.ts";
import { memberSite } from "#test/stores/member-site.ts";
import { inShell, withEtcdctl } from "#test/stores/printed-commands.ts";

/** On two busy processors, with nothing fetched yet. */
const BUILD_LIMIT_MS = 1_800_000;

const build = join(import.meta.dirname, "../setup/etcd.sh");
const folder = (await run([build], { limit: BUILD_LIMIT_MS })).trim();
process.env["PATH"] = `${folder}:${process.env["PATH"]}`;

test("it is etcd 3.6, and fit to serve", async () => {
  await using here = await etcdWithLogin();
  const findings = await waitFor(
    () =>
      inspectEtcdStore(parseEtcdAddress(`etcd://${here.members[0].address}${here.query}`)).catch(
        () => undefined,
      ),
    { what: "an answer" },
  );
  expect(findings).toContainEqual(
    expect.objectContaining({ check: "version", detail: expect.stringMatching(/^etcd 3\.6\./) }),
  );
  expect(findings.filter(({ state }) => state === "problem")).toEqual([]);
});

test("an idle node keeps its session and its subscription over many tokens", async () => {
  await using here = await etcdWithLogin();
  await using site = await memberSite(`etcd://${here.members[0].address}${here.query}`, {
    ...CONFIG,
    thresholds: { session: 6 },
  });
  const node = await site.start("one", "10.1.7.0/24");
  const { fence } = await node.member(1);
  await delay(15_000);
  expect(await site.central.store.get([fence.key])).toMatchObject([{ revision: fence.is }]);
  await site.run("node drain one");
  expect([node.closed(), node.troubles]).toEqual(["the node is being drained", []]);
});

test("a learner in the address is passed over", async () => {
  await using here = await etcdWorld();
  using client = reservePort();
  using peer = reservePort();
  const [clientUrl, peerUrl] = [client, peer].map(({ port }) => `http://127.0.0.1:${port}`);
  const added = await withEtcdctl(
    here.members[0],
    `etcdctl member add learner --learner --peer-urls=${peerUrl}`,
  );
  const settings = added
    .split("\n")
    .filter((line) => line.startsWith("ETCD_"))
    .join(" ");
  await using learner = start(
    inShell(
      `${settings} exec etcd --data-dir=${here.folder}/learner --listen-peer-urls=${peerUrl} --listen-client-urls=${clientUrl} --advertise-client-urls=${clientUrl}`,
    ),
  );
  await waitFor(() => learner.stderr().includes("serving client traffic"), { what: "the learner" });
  // Each client begins with a random member.
  for (let count = 0; count < 20; count++)
    expect(await put(await here.open(`,127.0.0.1:${client.port}`), "/a")).toBeGreaterThan(0n);
});

etcdContract(etcdWithLogin);
etcdUnderFaults();
