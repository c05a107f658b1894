// A node that grew dies with a guest in its second block, and a new machine takes its place: the guest, started there, has its address again.
import { expect, test } from "vitest";
import { z } from "zod";
import { makeGkeSite, PARENT } from "#test/demo/gke-site.ts";
import { ROUTER } from "#test/demo/site.ts";
import { dhcpClient } from "#test/demo/tenant.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { callPlugin } from "#test/kit/plugin-call.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { waitFor } from "#test/kit/wait-for.ts";
import type { CloudNode } from "./cloud-node.ts";

const MAC = "52:54:00:c0:02:07";
/** As many as a /28 has addresses. */
const PODS = Array.from({ length: 13 }, (_, index) => `pod-${index}`);
const auditSchema = z.object({ ours: z.array(z.string()), overlapping: z.array(z.string()) });

const seen = async (from: CloudNode, name: string) =>
  (JSON.parse(await from.cocoonNet("nodes", "-o", "json")) as SeenNode[]).find(
    ({ node }) => node === name,
  );
interface SeenNode {
  readonly node: string;
  readonly status: string;
  readonly subnets: readonly string[];
  readonly epoch: number;
}

test("with real brokers, an etcd and a GKE that keeps its own books", async () => {
  await using folder = await temporaryFolder();
  await using net = await namespaces("site", "old", "new");
  await using site = await makeGkeSite(net.site, folder.path, 2);
  await using store = await centralServers["etcd"]!({ namespace: net.site, ip: ROUTER });
  const old = await site.join(1, net.old, store.url);
  const next = await site.join(2, net.new, store.url);
  await old.cocoonNet(
    "cluster",
    "init",
    "--platform",
    "gke",
    "--parent",
    PARENT,
    "--prefix-length",
    "28",
    "--threshold",
    "session=2",
  );
  await old.cocoonNet("init", "--platform", "gke", "--pool-size", "auto");
  await using broker = await startBroker(old);
  const [subnet = ""] = (await seen(old, "node-1"))?.subnets ?? [];
  for (const id of PODS) {
    const add = { verb: "ADD", id } as const;
    await waitFor(async () => (await callPlugin(old, old.namespace.path, add)).code === 0, {
      what: `an address for ${id}`,
    });
  }
  let address = "";
  {
    await using guest = await dhcpClient({ ...old, mac: MAC });
    address = await guest.address();
    const known = () => old.cocoonNet("leases", "--cluster");
    await waitFor(async () => (await known()).includes(MAC), { what: "the lease in the store" });
  }
  const subnets = (await seen(old, "node-1"))?.subnets ?? [];
  expect(subnets.length).toBeGreaterThan(1);

  const takeOver = ["takeover", "node-1", "--confirm-powered-off", "--yes"];
  // So short a session a busy machine may lose, and it has another one then.
  const isRefused = (why: string) =>
    expect
      .poll(() => next.tryCocoonNet(...takeOver))
      .toMatchObject({ code: 5, stderr: expect.stringContaining(why) });
  await isRefused("node-1 is alive");
  await broker.kill();
  await isRefused("the cloud reports that node-1 is running");
  await site.powerOff(1);
  const done = await next.cocoonNet(...takeOver);
  expect(done).toContain(`detach ${subnet} `);
  expect(await seen(next, "node-1")).toBeUndefined();

  await using _serving = await startBroker(next);
  await using guest = await dhcpClient({ ...next, mac: MAC });
  expect(await guest.address()).toBe(address);
  expect((await seen(next, "node-2"))?.subnets).toEqual(subnets);
  const { ours, overlapping } = auditSchema.parse(await site.fake.audit());
  expect(ours.toSorted()).toEqual(
    subnets.map((block) => `node-2/nic0 cocoon-pods ${block}`).toSorted(),
  );
  expect(overlapping).toEqual([]);

  await site.powerOn(1);
  {
    await using _back = await startBroker(old);
    const status = () => old.cocoonNet("status");
    await waitFor(async () => /accepts no new pods or VMs: .*replaced/.test(await status()), {
      what: "the old node to see that its time is over",
    });
    expect((await old.cocoonNet("leases")).includes("leased")).toBe(false);
  }
  await using _anew = await startBroker({ ...old, flags: ["--rejoin"] });
  const again = () => seen(next, "node-1");
  await waitFor(async () => (await again())?.status === "Ready", { what: "its new beginning" });
  expect((await again())?.subnets).not.toEqual([subnet]);
  expect((await again())?.epoch).toBe(2);
  expect((await site.fake.audit()) as object).toMatchObject({ overlapping: [] });
  expect(await site.fake.unexpected()).toEqual([]);
});
