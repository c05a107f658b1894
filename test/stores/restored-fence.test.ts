// In a restored etcd, another machine's session can have the revision that a member's own session had.

import { cp, rm } from "node:fs/promises";
import { expect, test } from "vitest";
import { openCentralStore } from "#cluster/open-store.ts";
import { register } from "#cluster/registration.ts";
import { settle } from "#cluster/settle.ts";
import { systemClock } from "#service/system-clock.ts";
import { CONFIG } from "#test/kit/central-store.ts";
import { startEtcd } from "#test/kit/etcd-server.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

test("a member cannot write under another machine's session of the same revision", async () => {
  await using undo = new AsyncDisposableStack();
  const backup = `${undo.use(await temporaryFolder()).path}/backup`;
  const [server] = undo.use(await startEtcd()).members;
  async function joinNewCluster(instance: string) {
    const surroundings = { clock: systemClock, trouble: () => undefined };
    const { store, keys } = await openCentralStore(`etcd://${server.address}`, surroundings);
    undo.use(store);
    await settle(store, [], [{ key: keys.config, value: JSON.stringify(CONFIG) }]);
    const { fence } = await register(store, keys, {
      node: "one",
      identity: { instance, epoch: 0 },
      bootId: instance,
      subnet: undefined,
      session: await store.session(300),
      about: {},
    });
    return { fence, write: () => settle(store, [fence], [{ key: keys.pool(), value: instance }]) };
  }

  const earlier = await joinNewCluster("earlier");
  for (let count = 0; count < 5; count++) await earlier.write();
  await server.kill();
  await cp(server.folder, backup, { recursive: true });
  await rm(server.folder, { recursive: true });
  server.start();
  const later = await joinNewCluster("later");
  expect(later.fence.is).toBe(earlier.fence.is);
  expect(await later.write()).toMatchObject({ made: true });

  await server.kill();
  await rm(server.folder, { recursive: true });
  await cp(backup, server.folder, { recursive: true });
  server.start();
  expect(await later.write()).toMatchObject({ made: false });
});
