// A larger --pool-size adds addresses to an adopted pool, and removes none.

import { expect, test } from "vitest";
import { ip } from "#core/address/address.ts";
import { prefixOf } from "#core/address/prefix.ts";
import { adoptedAddresses } from "#provision/adopted-addresses.ts";
import { blankPool } from "#state/pool-file.ts";

const at = (last: number) => ip(`10.1.7.${last}`);

test("a range at the subnet's end stays in the pool when the pool grows", () => {
  const existing = { ...blankPool, ips: [3, 253, 254].map(at) };
  const wanted = { platform: "local", subnet: prefixOf(at(0), 24), gateway: at(1) } as const;
  const { ips, size } = adoptedAddresses({ ...wanted, poolSize: 5 }, { existing } as never);
  expect([size, ips]).toEqual([5, [2, 3, 4, 253, 254].map(at)]);
});
