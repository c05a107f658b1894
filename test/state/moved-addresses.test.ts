// pool.json with addresses that have moved to other nodes.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { giveUpAddress } from "#core/holdings/changes.ts";
import { formatPoolFile, parsePoolFile } from "#state/pool-file.ts";
import { editHoldings } from "#state/pool-holdings.ts";

const FIRST = { platform: "local", subnet: "10.9.0.0/24", gateway: "10.9.0.1" };
const LISTED = { ...FIRST, ips: ["10.9.0.2", "10.9.0.3"] };
const GROWN = { ...LISTED, blocks: [{ subnet: "10.9.1.0/24", gateway: "10.9.1.1" }] };

test.each([
  ["a listed address", GROWN, "10.9.0.2", []],
  ["an address of an added block", GROWN, "10.9.1.2", [expect.stringContaining("move them home")]],
  ["an unlisted address", FIRST, "10.9.0.2", [expect.stringContaining("move them home")]],
])("%s leaves, and an older release refuses only what it would misread", (_, file, gone, guard) => {
  const giveUp = editHoldings((holdings) => giveUpAddress(holdings, ip(gone)));
  const text = formatPoolFile(giveUp(parsePoolFile(JSON.stringify(file), "pool")));
  expect(JSON.parse(text).away).toEqual([gone, ...guard]);
  expect(parsePoolFile(text, "pool").away).toEqual([gone]);
});
