// Release 0.3.0 refuses a ledger with a restricted VM, and opens it after the manual's steps.

import { expect, test } from "vitest";
import { DIST } from "#test/kit/broker-process.ts";
import { client } from "#test/kit/client-packet.ts";
import { buildRelease } from "#test/upgrade/releases.ts";
import { addNode, openSite } from "#test/upgrade/site.ts";

test("going back to 0.3.0 opens no VM silently", async () => {
  const old = await buildRelease("2e6e37c4");
  await using stack = new AsyncDisposableStack();
  const node = await addNode(await openSite(stack), 1, DIST);
  const cli = (line: string) => node.cocoonNet(...line.split(" "));
  const tables = () => node.namespace.exec(["nft", "list", "tables"]);
  await cli("adopt --subnet 10.94.0.0/29 --manage-iptables");
  const { broker, vms } = await node.startBroker();
  const ip = await vms.boot(client(1));
  await cli(`vm set db --mac ${client(1)} --policy closed`);
  await cli("vm remove db");
  async function run(build: string) {
    if (broker.ended() === undefined) await broker.stop();
    await node.install(build);
    await broker.start();
  }

  await expect(run(old)).rejects.toThrow("written by a later release");
  expect(await tables()).toContain("cocoon-net-policy");

  await run(DIST);
  expect(await node.json("leases")).toMatchObject([{ ip, policy: "closed" }]);
  await cli(`vm set ${client(1)} --policy=`);
  await run(DIST);
  await run(old);
  expect(await tables()).not.toContain("cocoon-net-policy");
  expect(await node.json("leases")).toMatchObject([{ ip, state: "leased" }]);
  expect(broker.logs()).not.toContain("damaged");
});
