// Moves that take their steps together share the writes of pool.json.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { giveUpAddress } from "#core/holdings/changes.ts";
import { inBatches } from "#broker/cluster/pool-batches.ts";
import { poolFileOf } from "#test/kit/moving-node.ts";
import { editHoldings } from "#state/pool-holdings.ts";

test("changes that wait together are one write, and a failed write fails each of them", async () => {
  let file = poolFileOf("one", 1);
  let writes = 0;
  const changePool = inBatches(async (change) => {
    const next = change(file);
    if (++writes === 1) throw new Error("the disk is full");
    file = next ?? file;
  });
  const ips = [ip("10.1.1.2"), ip("10.1.1.3")];
  const removals = () =>
    ips.map((one) => changePool(editHoldings((held) => giveUpAddress(held, one))));
  expect(await Promise.allSettled(removals())).toMatchObject([
    { status: "rejected" },
    { status: "rejected" },
  ]);
  await Promise.all([...removals(), changePool(() => undefined)]);
  expect([writes, file.away]).toEqual([2, ips]);
});
