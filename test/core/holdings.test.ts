// The states of a node's blocks, and how pool.json spells them.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { parsePrefix } from "#core/address/prefix.ts";
import * as changes from "#core/holdings/changes.ts";
import { type Holdings, hasAddress, poolFrom } from "#core/holdings/holdings.ts";
import { isOfPool } from "#core/space/pool.ts";
import { formatPoolFile, parsePoolFile } from "#state/pool-file.ts";
import { editHoldings, holdingsOf } from "#state/pool-holdings.ts";
import { fc } from "#test/kit/property.ts";

const ENTRY = { subnet: "10.9.1.0/29", gateway: "10.9.1.6", note: "by hand" };
const BLOCK = parsePrefix(ENTRY.subnet)!;
const fileWith = (blocks: object[], more: object = {}) =>
  parsePoolFile(
    JSON.stringify({
      platform: "local",
      subnet: "10.9.0.0/29",
      gateway: "10.9.0.1",
      blocks,
      ...more,
    }),
    "pool.json",
  );

test.each([
  [{}, "open"],
  [{ draining: true }, "draining"],
  [{ ips: [] }, "closed"],
  [{ ips: [], draining: true }, "drained"],
  [{ ips: ["10.9.1.2"] }, "hosted"],
])("%j is %s", (entry, state) => {
  expect(holdingsOf(fileWith([{ ...ENTRY, ...entry }])).further).toMatchObject([{ state }]);
});

test("a block that closes and opens again keeps its gateway and unknown keys", () => {
  const file = fileWith([ENTRY]);
  const closed = editHoldings((held) => changes.closeBlocks(held, [BLOCK]))(file);
  const opened = editHoldings((held) => changes.openBlocks(held, [BLOCK]))(closed);
  expect(closed.blocks).toEqual([{ ...ENTRY, ips: [] }]);
  expect(formatPoolFile(opened)).toBe(formatPoolFile(file));
});

test("after any changes, pool.json says what the holdings say, and a repeat changes nothing", () => {
  const addresses = ["0.2", "0.3", "1.2", "1.3"].map((end) => ip(`10.9.${end}`));
  const home = { subnet: BLOCK, gateway: ip("10.9.1.1") };
  const steps: ((held: Holdings) => Holdings)[] = [
    ...[changes.addBlocks, changes.openBlocks, changes.closeBlocks, changes.forgetBlocks].map(
      (change) => (held: Holdings) => change(held, [BLOCK]),
    ),
    (held) => changes.drainBlock(held, BLOCK),
    (held) => changes.keepBlock(held, BLOCK),
    ...addresses.map((one) => (held: Holdings) => changes.hostAddress(held, one, home)),
    ...addresses.map((one) => (held: Holdings) => changes.giveUpAddress(held, one)),
  ];
  const lists = fc.constantFrom(undefined, ["10.9.0.2", "192.0.2.1"]);
  fc.assert(
    fc.property(lists, fc.array(fc.constantFrom(...steps)), (ips, some) => {
      let file = fileWith([], { ips });
      for (const step of some) {
        const held = step(holdingsOf(file));
        file = parsePoolFile(formatPoolFile(editHoldings(step)(file)), "pool.json");
        expect(holdingsOf(file)).toEqual(held);
        expect(editHoldings(step)(file)).toBe(file);
        for (const one of addresses)
          expect(isOfPool(poolFrom(held), one)).toBe(hasAddress(held, one));
      }
    }),
  );
});
