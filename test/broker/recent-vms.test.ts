// recent-vms.json tells the next broker which VMs may have migrated while no broker ran.

import { readFile, writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { parseIp } from "#core/address/address.ts";
import { keepRecentVms, readRecentVms } from "#broker/moves/recent-vms.ts";
import { mac } from "#test/core/lease-fixtures.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";

test("the file has a VM that started just before the broker stopped", async () => {
  await using folder = await temporaryFolder();
  const path = `${folder.path}/recent-vms.json`;
  const vms = new Map([[mac(1), parseIp("10.77.0.2")!]]);
  const keeper = keepRecentVms(
    path,
    () => vms,
    ({ message }) => expect.unreachable(message),
  );
  const stop = new AbortController();
  const running = keeper.run(stop.signal);
  await expect.poll(() => readRecentVms(path)?.vms).toEqual(vms);

  vms.set(mac(2), parseIp("10.77.0.3")!);
  keeper.touch();
  stop.abort();
  await running;
  expect(readRecentVms(path)?.vms).toEqual(vms);
});

test("a broker that stops during its start leaves its predecessor's file", async () => {
  await using folder = await temporaryFolder();
  const path = `${folder.path}/recent-vms.json`;
  const before = JSON.stringify({ at: Date.now(), vms: { [mac(1)]: "10.77.0.2" } });
  await writeFile(path, before);
  const keeper = keepRecentVms(
    path,
    () => new Map(),
    ({ message }) => expect.unreachable(message),
  );
  keeper.touch();
  await keeper.run(AbortSignal.abort());
  expect(await readFile(path, "utf8")).toBe(before);
});
