// Addresses of pool.json while the broker serves: in which order they come and go, whatever fails meanwhile.

import { readFileSync } from "node:fs";
import { mkdir, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { drainBlock, forgetBlocks, giveUpAddress, openBlocks } from "#core/holdings/changes.ts";
import { putLease } from "#core/ledger/record.ts";
import { isOfPool } from "#core/space/pool.ts";
import { lockProvisioning } from "#state/instance-lock.ts";
import { parsePoolFile } from "#state/pool-file.ts";
import { subnetOf } from "#state/pool-holdings.ts";
import { ownedAddresses } from "#test/kit/owned-addresses.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { leaseAt, restingAt } from "#test/stores/lease-at.ts";

const block = { subnet: "10.7.0.0/28", gateway: "10.7.0.1" };
const textOf = (blocks: readonly object[]): string =>
  JSON.stringify({ platform: "local", subnet: "10.9.0.0/30", gateway: "10.9.0.1", blocks });
const NEW = ip("10.7.0.2");
const HELD = ip("10.7.0.3");

const BLOCK = subnetOf(block);

async function keep(folder: string, blocks: readonly object[], setUp = async () => {}) {
  const node = await ownedAddresses(folder, parsePoolFile(textOf(blocks), "pool.json"), { setUp });
  const path = node.paths.poolFile;
  return {
    ...node,
    gives: (address: typeof NEW) => isOfPool(node.addresses.pool, address),
    warnings: () => node.health.view().warnings.join(),
    onDisk: () => JSON.parse(readFileSync(path, "utf8")),
    /** Another program edits the file, and the kernel reports it. */
    async write(now: readonly object[]) {
      await writeFile(path, textOf(now));
      node.fileEvent();
    },
    /** Another program edits the file, and the task looks. */
    async change(now: readonly object[]) {
      await writeFile(path, textOf(now));
      await node.owner.begin(new AbortController().signal);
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
  node.commit(putLease(leaseAt(HELD)));
  await node.change([]);
  expect([node.gives(NEW), node.gives(HELD)]).toEqual([false, true]);
  expect(node.warnings()).toContain(HELD);
  node.commit(putLease(restingAt(HELD)));
  expect([node.gives(HELD), node.warnings()]).toEqual([false, ""]);
});

test("an address leaves while the node is being set up for another change, and can come back", async () => {
  await using folder = await temporaryFolder();
  const [second, third] = [8, 6].map((n) => ({ subnet: `10.${n}.0.0/28`, gateway: `10.${n}.0.1` }));
  const gives = () => [NEW, ip("10.8.0.2"), ip("10.6.0.2")].map(node.gives);
  let setUps = 0;
  const node = await keep(folder.path, [block], async () => {
    if (setUps++ > 0) return;
    await node.write([second!, third!]);
    await expect.poll(gives).toEqual([false, false, false]);
  });
  await node.change([block, second!]);
  expect([gives(), node.troubles]).toEqual([[false, true, false], []]);
  await node.change([block, second!]);
  expect(gives()).toEqual([true, true, false]);
});

test("a change is written, then set up, then allocated, without any file event", async () => {
  await using folder = await temporaryFolder();
  const seen: unknown[] = [];
  const node = await keep(folder.path, [], async () => {
    seen.push(node.onDisk().blocks, node.gives(NEW));
  });
  await node.owner.change((held) => openBlocks(held, [BLOCK]));
  expect([...seen, node.gives(NEW)]).toEqual([[block], false, true]);
});

test("an address stops before the write, also when a lease ends meanwhile, and returns if the write fails", async () => {
  await using folder = await temporaryFolder();
  const node = await keep(folder.path, [block]);
  node.commit(putLease(leaseAt(HELD)));
  const inTheWay = join(folder.path, ".pool.json.new");
  await mkdir(inTheWay);
  const seen: boolean[] = [];
  const change = node.owner.change((held) => {
    queueMicrotask(() => {
      seen.push(node.gives(NEW), node.gives(HELD));
      node.commit(putLease(restingAt(HELD)));
      seen.push(node.gives(NEW), node.gives(HELD));
    });
    return forgetBlocks(held, [BLOCK]);
  });
  await expect(change).rejects.toThrow("cannot write");
  expect([...seen, node.gives(NEW)]).toEqual([false, true, false, false, true]);
  await rmdir(inTheWay);
  await node.owner.change((held) => forgetBlocks(held, [BLOCK]));
  expect(node.gives(NEW)).toBe(false);
});

test("waiting changes share one write, and neither a faulty one nor a set-up holds them up", async () => {
  await using folder = await temporaryFolder();
  const node = await keep(folder.path, [block], () => new Promise(() => undefined));
  void node.owner.change((held) => openBlocks(held, [subnetOf({ subnet: "10.8.0.0/28" })]));
  await expect.poll(() => node.addresses.isSetUp).toBe(false);
  const [one, faulty, other] = [
    node.owner.write((held) => giveUpAddress(held, NEW)),
    node.owner.write(() => expect.unreachable("faulty")),
    node.owner.write((held) => giveUpAddress(held, HELD)),
  ];
  await expect(faulty).rejects.toThrow("faulty");
  expect(await one).toBe(await other);
  expect([(await one).away, node.gives(NEW), node.gives(HELD)]).toEqual([
    [NEW, HELD],
    false,
    false,
  ]);
});

test("a block that leaves and returns during a set-up waits for the next one", async () => {
  await using folder = await temporaryFolder();
  let setUps = 0;
  const node = await keep(folder.path, [], async () => {
    if (setUps++ > 0) return;
    await node.owner.write((held) => forgetBlocks(held, [BLOCK]));
    await node.owner.write((held) => openBlocks(held, [BLOCK]));
  });
  await node.owner.change((held) => openBlocks(held, [BLOCK]));
  expect(node.gives(NEW)).toBe(false);
  await node.owner.settle();
  expect(node.gives(NEW)).toBe(true);
});

test("a draining block keeps only its leases, and nothing changes while init has the lock", async () => {
  await using folder = await temporaryFolder();
  const node = await keep(folder.path, [block]);
  node.commit(putLease(leaseAt(HELD)));
  const drain = () => node.owner.change((held) => drainBlock(held, BLOCK));
  {
    using _lock = lockProvisioning(node.paths);
    await expect(drain()).rejects.toMatchObject({ code: "already-running" });
  }
  expect(node.gives(NEW)).toBe(true);
  await drain();
  expect([node.gives(NEW), node.gives(HELD)]).toEqual([false, true]);
  node.commit(putLease(restingAt(HELD)));
  expect(node.gives(HELD)).toBe(false);
});
