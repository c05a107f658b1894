// kill -9 on both sides of the write of pool.json and of the node's set-up. After a restart, the pool and the bridge follow the file.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { preloading } from "#test/cloud-e2e/preloading.ts";
import { client } from "#test/kit/client-packet.ts";
import { startNode } from "#test/kit/serving-node.ts";
import { everyNth } from "#test/kit/sweep.ts";

const command = [...preloading(join(import.meta.dirname, "../kit/state-hooks.ts")), "daemon"];
const POINTS = ["before the write", "after the write", "during the set-up", "after the answer"];

test("a block comes and goes wherever the broker is killed", async () => {
  await using node = await startNode({ adopt: ["--pool-size", "1", "--manage-iptables"], command });
  await node.vms.boot(client(1));
  const path = join(node.paths.state, "pool.json");
  for (const [place, point] of everyNth(2, POINTS).entries()) {
    const [subnet, gateway] = [`172.20.${place}.0/29`, `172.20.${place}.1/29`];
    for (const route of ["/v1/pool/blocks", "/v1/pool/blocks/remove"]) {
      const ask = () => node.broker.ask("POST", route, { subnet });
      await writeFile(`${path}.kill`, point);
      if (point === "after the answer") await ask();
      else await expect(ask(), `${route}, ${point}`).rejects.toThrow();
      await node.broker.kill();
      await node.broker.start();
      const isAdd = !route.endsWith("remove");
      if (point === "before the write") await ask();
      const state = async () => ({
        size: (await node.status()).pool.size,
        hasGateway: (await node.namespace.exec(["ip", "-br", "address"])).includes(gateway),
        isListed: (await readFile(path, "utf8")).includes(subnet),
      });
      const wanted = { size: isAdd ? 6 : 1, hasGateway: isAdd, isListed: isAdd };
      // A removal goes on by itself, and allocates nothing meanwhile.
      expect((await state()).size, `${route}, ${point}`).toBe(wanted.size);
      await expect.poll(state).toEqual(wanted);
    }
  }
  expect(await node.leases()).toMatchObject([{ mac: client(1), state: "leased" }]);
});
