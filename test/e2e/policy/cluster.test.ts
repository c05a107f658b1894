// A VM's policy moves with its address, or the address stays.

import { join } from "node:path";
import { expect, test } from "vitest";
import { mac } from "#test/core/lease-fixtures.ts";
import { joinSite } from "#test/demo/site.ts";
import { dhcpClient } from "#test/demo/tenant.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { openVms } from "#test/kit/guest-wire.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { namespaces } from "#test/kit/namespaces.ts";
import { nodeAddress } from "#test/kit/routed-cluster.ts";
import { oneOf } from "#test/kit/sweep.ts";
import { waitFor } from "#test/kit/wait-for.ts";

const MAC = "52:54:00:c0:01:01";

const policyOf = async ({ broker }: Pick<LocalNode, "broker">, ip: string) =>
  (
    (await broker.ask("GET", "/v1/leases")).body as { leases: { ip: string; policy?: string }[] }
  ).leases.find((lease) => lease.ip === ip)?.policy;

test.each(oneOf(Object.keys(centralServers)))(
  "%s: a restricted VM never arrives open",
  async (kind) => {
    await using cluster = await localCluster(kind, [
      [],
      [],
      ["--vm-policy=closed", "--guest-mac-check=false"],
    ]);
    const [one, two] = [cluster.nodes[0]!, cluster.nodes[1]!];
    const first = await dhcpClient({ ...one, mac: MAC });
    const ip = await first.address();
    await first[Symbol.asyncDispose]();
    const refusal = async () => (await one.tryCocoonNet("move", ip, "--to", "node-3")).stderr;
    expect(await refusal()).toContain("vm-policy on node-3 is a different one");
    await one.broker.ask("PUT", "/v1/vms/db", { macs: [MAC], policy: "public" });
    expect(await refusal()).toContain("node-3 cannot enforce");

    // The new node has a record from an earlier stay.
    await two.broker.ask("PUT", "/v1/vms/db", { macs: [MAC], policy: "open" });
    await one.cocoonNet("move", ip, "--to", "node-2");
    expect(await policyOf(two, ip)).toBe("public");
    await using moved = await dhcpClient({ ...two, mac: MAC });
    expect(await moved.address()).toBe(ip);
    const pings = async (to: string) =>
      (await moved.namespace.attempt(["ping", "-c1", "-W5", to])).stdout;
    // The other node's address is a global one here.
    expect(await pings(nodeAddress(one))).toContain("filtered");
    expect(await pings("192.0.2.1")).toContain("1 received");

    // Only the lease has the policy now.
    await two.broker.ask("DELETE", "/v1/vms/db");
    await one.cocoonNet("move", ip, "--to", "node-1");
    expect(await policyOf(one, ip)).toBe("public");
  },
);

/** A node with a restricting default and two VMs, which has died once the store knew them. `db` has a policy of its own. */
async function deadNode(
  undo: AsyncDisposableStack,
  kind: string,
  others: readonly (readonly string[])[],
) {
  const cluster = undo.use(await localCluster(kind, [["--vm-policy=public"], ...others]));
  const dead = cluster.nodes[0]!;
  const vms = undo.use(openVms(dead));
  await dead.broker.ask("PUT", "/v1/vms/db", { macs: [mac(1)], policy: "closed" });
  const [db, unnamed] = [await vms.boot(mac(1)), await vms.boot(mac(2))];
  const copies = async () => JSON.parse(await dead.cocoonNet("leases", "--cluster", "-o", "json"));
  await waitFor(async () => JSON.stringify(await copies()).includes(unnamed), {
    what: "the store's copies",
  });
  await dead.broker.stop();
  await dead.plug("down");
  return { ...cluster, db, unnamed };
}

test.each(oneOf(Object.keys(centralServers)))(
  "%s: a dead node's VM keeps its policy",
  async (kind) => {
    await using undo = new AsyncDisposableStack();
    const { nodes, db, unnamed } = await deadNode(undo, kind, [[]]);
    const two = nodes[1]!;
    await two.cocoonNet("node", "forget", "node-1", "--confirm-powered-off");
    const refused = await two.tryCocoonNet("move", unnamed, "--to", "node-2");
    expect(refused.stderr).toContain("its VM has the policy public by default");
    await two.cocoonNet("move", db, "--to", "node-2");
    expect(await policyOf(two, db)).toBe("closed");
  },
);

test.each(oneOf(Object.keys(centralServers)))(
  "%s: a takeover keeps the policies, or is refused",
  async (kind) => {
    await using undo = new AsyncDisposableStack();
    const { site, store, folder, db } = await deadNode(undo, kind, []);
    const { heir: namespace } = undo.use(await namespaces("heir"));
    const heir = await joinSite({
      site,
      namespace,
      folder: join(folder, "heir"),
      index: 2,
      store: store.url,
    });
    const words = ["takeover", "node-1", "--confirm-powered-off", "--yes"];
    expect((await heir.tryCocoonNet(...words)).stderr).toContain(
      "had the policy public by default",
    );
    const { code, stderr } = await heir.tryWith({ COCOON_NET_VM_POLICY: "public" }, ...words);
    expect(code, stderr).toBe(0);
    const broker = undo.use(await startBroker({ ...heir, flags: ["--vm-policy=public"] }));
    expect(await policyOf({ broker }, db)).toBe("closed");
  },
);
