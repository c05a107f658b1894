// Addresses of pool.json while the broker serves: in which order they come and go, whatever fails meanwhile.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { Ledger } from "#core/ledger/ledger.ts";
import { putLease } from "#core/ledger/record.ts";
import { isOfPool } from "#core/space/pool.ts";
import { createAddressKeeper } from "#broker/setup/address-keeper.ts";
import { poolOf } from "#broker/setup/node-pool.ts";
import { Health } from "#broker/telemetry/health.ts";
import { parsePoolFile } from "#state/pool-file.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { leaseAt, restingAt } from "#test/stores/lease-at.ts";

const block = { subnet: "10.7.0.0/28", gateway: "10.7.0.1" };
const textOf = (blocks: readonly object[]): string =>
  JSON.stringify({ platform: "local", subnet: "10.9.0.0/30", gateway: "10.9.0.1", blocks });
const NEW = ip("10.7.0.2");
const HELD = ip("10.7.0.3");

/** A keeper whose node is set up by `setUp`. */
async function keep(folder: string, blocks: readonly object[], setUp: () => Promise<void>) {
  const path = join(folder, "pool.json");
  let recorded = parsePoolFile(textOf(blocks), path);
  const pool = { ...poolOf(recorded) };
  const ledger = new Ledger();
  const health = new Health();
  const troubles: string[] = [];
  let notify: ((event: string, name: string) => void) | undefined;
  const keeper = createAddressKeeper({
    config: { poolFile: path, stateDir: folder },
    served: {
      get recorded() {
        return recorded;
      },
      takeAddresses({ ips, blocks: wanted }) {
        const isOther = JSON.stringify(wanted) !== JSON.stringify(recorded.blocks);
        recorded = { ...recorded, ips, blocks: wanted };
        return isOther;
      },
    },
    pool,
    leases: () => ledger.leases(),
    setUp,
    follow(_folders, changed) {
      notify = changed;
      return true;
    },
    health,
    log: { warn: () => undefined },
    trouble: (_about, error) => void (error && troubles.push(error.message)),
  });
  return {
    gives: (address: typeof NEW) => isOfPool(pool, address),
    warnings: () => health.view().warnings.join(),
    troubles,
    keeper,
    ledger,
    /** The file says so, and the kernel has reported it. */
    async write(now: readonly object[]) {
      await writeFile(path, textOf(now));
      notify?.("rename", "pool.json");
    },
    /** The file says so, and the keeper has looked. */
    async change(now: readonly object[]) {
      await writeFile(path, textOf(now));
      await keeper.begin(new AbortController().signal);
    },
  };
}

test("an address is given once its gateway stands, however often that fails (NODE-44)", async () => {
  await using folder = await temporaryFolder();
  let failures = 2;
  const node = await keep(folder.path, [], async () => {
    expect(node.gives(NEW)).toBe(false);
    if (failures-- > 0) throw new Error("the bridge is somebody else's");
  });
  for (const expected of [false, false, true]) {
    await node.change([block]);
    expect(node.gives(NEW)).toBe(expected);
  }
  expect(node.troubles).toEqual(["the bridge is somebody else's"]);
});

test("a gone address is given to nobody from the moment that its holder leaves it (NODE-44)", async () => {
  await using folder = await temporaryFolder();
  const node = await keep(folder.path, [block], async () => {
    expect([node.gives(NEW), node.gives(HELD)]).toEqual([false, true]);
  });
  node.ledger.apply([putLease(leaseAt(HELD))]);
  await node.change([]);
  expect([node.gives(NEW), node.gives(HELD)]).toEqual([false, true]);
  expect(node.warnings()).toContain(HELD);
  const cooling = putLease(restingAt(HELD));
  node.ledger.apply([cooling]);
  node.keeper.note([cooling]);
  expect([node.gives(HELD), node.warnings()]).toEqual([false, ""]);
});

test("an address leaves while the node is being set up for another change, and can come back", async () => {
  await using folder = await temporaryFolder();
  const [second, third] = [8, 6].map((n) => ({ subnet: `10.${n}.0.0/28`, gateway: `10.${n}.0.1` }));
  const gives = () => [NEW, ip("10.8.0.2"), ip("10.6.0.2")].map(node.gives);
  const node = await keep(folder.path, [block], async () => {
    await node.write([second!, third!]);
    await expect.poll(gives).toEqual([false, false, false]);
  });
  await node.change([block, second!]);
  expect([gives(), node.troubles]).toEqual([[false, true, false], []]);
  await node.change([block, second!]);
  expect(gives()).toEqual([true, true, false]);
});
