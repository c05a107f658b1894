// Real builds of earlier releases never allocate an address that has moved to another node.

import { join } from "node:path";
import { expect, test } from "vitest";
import { localCluster } from "#test/kit/local-cluster.ts";
import { startBroker } from "#test/kit/broker-process.ts";
import { buildRelease } from "#test/upgrade/releases.ts";

test.each(["a7482ab1", "38001671"])(
  "%s starts only once an added block is whole",
  async (commit) => {
    const command = [join(await buildRelease(commit), "cocoon-net"), "daemon"];
    await using cluster = await localCluster("redis", [[], []]);
    const home = cluster.nodes[0]!;
    const { subnet } = JSON.parse(await home.cocoonNet("pool", "add", "-o", "json"));
    const ip = subnet.replace("0/24", "9");
    await home.cocoonNet("move", ip, "--to", "node-2");
    await home.broker.stop();
    await expect(startBroker({ ...home, command })).rejects.toThrow("move them home");

    await home.broker.start();
    await expect
      .poll(async () => (await home.tryCocoonNet("move", ip, "--to", "node-1")).code)
      .toBe(0);
    await home.broker.stop();
    await using old = await startBroker({ ...home, command });
    expect(await old.ask("GET", "/readyz")).toMatchObject({ status: 200 });
  },
);
