// A node that promised to stop when it is cut off keeps its word: over a restart, over a reboot, and while the promise changes.

import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { containsIp, singlePrefix } from "#core/address/prefix.ts";
import { fencedAfter } from "#core/cluster/reclaim-rules.ts";
import { MINUTE, SECOND } from "#core/time.ts";
import { verdictOn } from "#core/holdings/verdict.ts";
import { openSelfFence } from "#broker/cluster/self-fence.ts";
import { keepIdentity, readPromises } from "#state/member-file.ts";
import { type TemporaryFolder, temporaryFolder } from "#test/kit/temporary-folder.ts";

let folder: TemporaryFolder;
let now = 0;
const memberFile = () => join(folder.path, "member.json");
const open = (bootId = "boot") =>
  openSelfFence({ clock: { boottime: () => now }, bootId, memberFile: memberFile() });
const heard = (): number => 1_000 * SECOND;

beforeEach(async () => {
  folder = await temporaryFolder();
  now = 990 * SECOND;
  await keepIdentity(memberFile(), { cluster: "c", node: "one", instance: "i", epoch: 1 });
});
afterEach(() => folder[Symbol.asyncDispose]());

test("without a promise it never stops", async () => {
  const fence = await open();
  fence.joined(heard);
  await fence.promise(0);
  await fence.settled(0);
  now = 1e12;
  expect(verdictOn(fence.facts()).why).toBe(undefined);
  expect(await fence.lost("its epoch is over", true)).toBe(false);
  expect(verdictOn(fence.facts()).why).toBe(undefined);
});

test("what is another's, and what an operator empties, stays closed over a restart until the store says otherwise", async () => {
  const fence = await open();
  fence.joined(heard);
  await fence.drain(true);
  expect(verdictOn((await open("next boot")).facts()).why).toBe("the node is being drained");
  await fence.drain(false);
  expect(verdictOn((await open()).facts()).why).toBe(undefined);
  expect(await fence.lost("its epoch is over", false)).toBe(true);
  expect(verdictOn((await open()).facts()).why).toBe("its epoch is over");
  // Registering again writes the same file.
  await keepIdentity(memberFile(), { cluster: "c", node: "one", instance: "i", epoch: 1 });
  expect(verdictOn((await open()).facts()).why).toBe(undefined);
});

test("it stops so long after it was heard of, and before anybody else may count on it", async () => {
  const fence = await open();
  fence.joined(heard);
  await fence.promise(600);
  now = 1_600 * SECOND - 1;
  expect(verdictOn(fence.facts()).why).toBe(undefined);
  now += 1;
  expect(verdictOn(fence.facts()).why).toMatch(/has had no heartbeat from this node for 600 s/);
  expect(1_000 + fencedAfter(600)).toBeGreaterThan(now / SECOND);
  fence.joined(() => now);
  expect(verdictOn(fence.facts()).why).toBe(undefined);
});

test("a broker that starts anew without the store stops no later than the one before it", async () => {
  const before = await open();
  let last = 1_000 * SECOND;
  before.joined(() => last);
  await before.promise(600);
  last += MINUTE;
  await before.settled(600);
  last += MINUTE - 1;
  const after = await open();
  now = 1_660 * SECOND - 1;
  expect(verdictOn(after.facts()).why).toBe(undefined);
  now += 1;
  expect(verdictOn(after.facts()).why).toBeDefined();
});

test("a promise holds in a cluster that was made anew, until that one says otherwise", async () => {
  const before = await open();
  before.joined(heard);
  await before.promise(600);
  await before.settled(600);
  await keepIdentity(memberFile(), { cluster: "d", node: "one", instance: "i", epoch: 1 });
  // The new cluster is promised the same: that is on the disk already.
  await before.promise(600);
  await before.settled(600);
  const after = await open("next boot");
  expect(verdictOn(after.facts()).why).toBeDefined();
  after.joined(heard);
  await after.settled(0);
  expect(verdictOn((await open("next boot")).facts()).why).toBe(undefined);
});

test("after a reboot nothing is given away until the store was heard of", async () => {
  const before = await open();
  before.joined(heard);
  await before.promise(600);
  now = 5 * SECOND;
  const after = await open("next boot");
  expect(verdictOn(after.facts()).why).toBeDefined();
  after.joined(() => now);
  expect(verdictOn(after.facts()).why).toBe(undefined);
});

test("while the store may have either promise the stricter one holds, also on disk", async () => {
  const fence = await open();
  fence.joined(heard);
  await fence.promise(600);
  await fence.settled(600);
  for (const [wanted, meanwhile] of [
    [1_200, 600],
    [300, 300],
    [0, 300],
  ] as const) {
    await fence.promise(wanted);
    expect((await readPromises(memberFile())).fence?.seconds, `on the way to ${wanted}`).toBe(
      meanwhile,
    );
    now = (1_000 + meanwhile) * SECOND;
    expect(verdictOn(fence.facts()).why).toBeDefined();
    await fence.settled(wanted);
    expect((await readPromises(memberFile())).fence?.seconds).toBe(wanted || undefined);
  }
  expect(verdictOn(fence.facts()).why).toBe(undefined);
});

test.each([1, 500])("%i addresses in conflict stay withheld over a restart", async (count) => {
  const ips = Array.from({ length: count }, (_, at) => ip(`10.7.${at >> 6}.${(at & 63) * 4 + 1}`));
  const fence = await open();
  await Promise.all([fence.contest(ips.map(singlePrefix)), fence.drain(true)]);
  await keepIdentity(memberFile(), { cluster: "c", node: "one", instance: "i", epoch: 1 });

  const restarted = await open("next boot");
  const { withheld = [], isDrained } = restarted.facts();
  const isWithheld = (one: (typeof ips)[number]) =>
    withheld.some((block) => containsIp(block, one));
  expect([ips.every(isWithheld), isWithheld(ip("10.7.9.1")), isDrained]).toEqual([
    true,
    false,
    true,
  ]);

  await restarted.contest([]);
  expect((await open()).facts().withheld).toEqual([]);
});
