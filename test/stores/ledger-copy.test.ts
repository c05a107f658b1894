// A copy of the ledger: whole or refused, consistent while the ledger is written, and taken in without a moment that has neither.

import { createHash } from "node:crypto";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { ipFromNumber } from "#core/address/address.ts";
import { putLease } from "#core/ledger/record.ts";
import { formatCopy, parseCopy } from "#broker/stores/ledger-copy.ts";
import { openLedger, replaceLedger } from "#broker/stores/ledger-folder.ts";
import { readLedger, readServedLedger } from "#broker/stores/ledger-reading.ts";
import { everyKind } from "#test/contract/ledger-store.ts";
import { temporaryFolder } from "#test/kit/temporary-folder.ts";
import { leaseAt } from "./lease-at.ts";

const about = { node: "node-1", subnet: "10.77.0.0/16", time: "2026-01-02T03:04:05.000Z" };
const text = formatCopy({ ...about, records: everyKind });
const read = (copy: string) => parseCopy(Buffer.from(copy), "/copy");
/** With the checksum that the changed text has. */
function changed(from: string, to: string): string {
  const lines = text.replace(from, to).replace(/.*\n$/, "");
  return `${lines}${createHash("sha256").update(lines).digest("hex")}\n`;
}

describe("the file", () => {
  test("gives back every kind of record", () => {
    expect(read(text)).toEqual({ ...about, records: everyKind });
  });

  test.each([
    ["empty", "", "invalid-config", "no copy of a cocoon-net ledger"],
    ["another file", '{"platform":"local"}\n', "invalid-config", "no copy of a cocoon-net ledger"],
    ["cut short", text.slice(0, -80), "invalid-config", "cut short or was changed"],
    [
      "changed",
      text.replace("10.77.0.5", "10.77.0.4"),
      "invalid-config",
      "cut short or was changed",
    ],
    [
      "of a later format",
      text.replace('"format":1', '"format":2'),
      "unsupported-version",
      "format 2",
    ],
    ["with a later record", changed("\t[1,", "\t[3,"), "unsupported-version", "version 3"],
    ["with what is no record", changed("\t[1,", "\t[1,7,"), "invalid-config", "not a record"],
  ])("%s is refused", (_what, copy, code, message) => {
    expect(() => read(copy)).toThrow(
      expect.objectContaining({ code, message: expect.stringContaining(message) }),
    );
  });
});

test("a reading beside a writer that merges its files holds every commit before it, without a gap", async () => {
  await using folder = await temporaryFolder();
  const path = join(folder.path, "ledger");
  // A merge that meets the end of a file is made later.
  const options = { durability: "relaxed", fileBytes: 2_048, trouble: () => undefined } as const;
  await using store = await openLedger(path, options);
  let committed = 0;
  let reading = true;
  const writing = (async () => {
    while (reading) {
      const ip = ipFromNumber(4, 0x0a4d0000n + BigInt(committed + 1));
      await store.commit([putLease(leaseAt(ip, { sequence: committed + 1 }))]);
      committed++;
    }
  })();
  // Enough of both, whichever is slower.
  for (let readings = 0; readings < 60 || committed <= 200; readings++) {
    const before = committed;
    const { condition, records, detail } = (await readServedLedger(path)).ledger;
    expect(condition, detail).not.toBe("damaged");
    expect(records.length).toBeGreaterThanOrEqual(before);
    const last = Math.max(
      0,
      ...records.map((one) => (one.kind === "lease" ? one.lease.sequence : 0)),
    );
    expect(last).toBe(records.length);
  }
  reading = false;
  await writing;
});

test("the ledger that is replaced is kept, and the new one is not settled before its first commit", async () => {
  await using folder = await temporaryFolder();
  const path = join(folder.path, "ledger");
  const options = { durability: "sync", trouble: console.error } as const;
  const before = putLease(leaseAt(ipFromNumber(4, 0x0a4d0001n)));
  {
    await using store = await openLedger(path, options);
    await store.commit([before]);
  }
  const aside = await replaceLedger(path, everyKind, { ...options, detail: "a copy" });
  expect((await readLedger(aside ?? "")).ledger).toMatchObject({
    condition: "sound",
    records: [{ kind: "lease", lease: { ip: "10.77.0.1" } }],
  });
  const started = async (work?: "commits") => {
    await using store = await openLedger(path, options);
    const { records, ...found } = await store.load();
    expect(records).toHaveLength(everyKind.length);
    if (work === "commits") await store.commit([]);
    return found;
  };
  const restored = { condition: "restored", detail: "a copy", aside };
  expect(await started()).toEqual(restored);
  expect(await started("commits")).toEqual(restored);
  expect(await started()).toEqual({ condition: "sound" });
});
