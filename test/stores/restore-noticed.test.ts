// A restored store may hold a node's keys unchanged. The node must still reconnect, because its connection refuses every write.

import { cp, rm } from "node:fs/promises";
import { expect, test } from "vitest";
import { openCentralStore } from "#cluster/open-store.ts";
import { settle } from "#cluster/settle.ts";
import { systemClock } from "#service/system-clock.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { startMember } from "#test/kit/cluster-member.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { startRedis } from "#test/kit/redis-server.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

const servers = {
  async etcd(undo: AsyncDisposableStack) {
    const [member] = undo.use(await startEtcd()).members;
    const [stop, start] = [() => member.kill(), async () => member.start()];
    return { url: `etcd://${member.address}`, folder: member.folder, stop, start };
  },
  async Redis(undo: AsyncDisposableStack) {
    const server = undo.use(await startRedis());
    const [stop, start] = [() => server.end(), () => server.restart()];
    return { url: `redis://127.0.0.1:${server.port}`, folder: server.folder, stop, start };
  },
};

test.each(Object.entries(servers))("%s: an idle node registers again", async (_, startServer) => {
  await using undo = new AsyncDisposableStack();
  const { path } = undo.use(await temporaryFolder());
  const { url, folder, stop, start } = await startServer(undo);
  const open = () => openCentralStore(url, { clock: systemClock, trouble: () => undefined });
  const operator = await open();
  undo.use(operator.store);
  await settle(operator.store, [], [{ key: operator.keys.config, value: JSON.stringify(CONFIG) }]);
  let central = operator;
  await using node = startMember(`${path}/member.json`, async () => (central = await open()));
  await node.member(1);
  const record = async () => (await operator.store.get([operator.keys.nodes("one")]))[0]?.value;
  await expect.poll(record).toContain('"lag"');
  const write = () => settle(central.store, [], [{ key: `${central.keys.root}/x`, value: "y" }]);

  await stop();
  await cp(folder, `${path}/backup`, { recursive: true });
  await start();
  for (let count = 0; count < 3; count++) await write();
  await stop();
  await rm(folder, { recursive: true });
  await cp(`${path}/backup`, folder, { recursive: true });
  await start();

  await expect.poll(() => node.troubles.join()).toMatch(/has lost (what|changes)/);
  await expect.poll(() => node.troubles.at(-1)).toBe("none");
  expect(await write()).toMatchObject({ made: true });
});
