// A VM's policy moves with its address, or the address stays.

import { expect, test } from "vitest";
import { dhcpClient } from "#test/demo/tenant.ts";
import { centralServers } from "#test/kit/central-server.ts";
import { type LocalNode, localCluster } from "#test/kit/local-cluster.ts";
import { nodeAddress } from "#test/kit/routed-cluster.ts";
import { oneOf } from "#test/kit/sweep.ts";

const MAC = "52:54:00:c0:01:01";

const policyOf = async ({ broker }: LocalNode, ip: string) =>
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
