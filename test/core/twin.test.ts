// The IPv6 twin of IPv4 addresses and ranges.

import { expect, test } from "vitest";
import { ip, ipFromNumber } from "#core/address/address.ts";
import { formatPrefix, parsePrefix, prefixSize } from "#core/address/prefix.ts";
import {
  ipv4OfTwin,
  parseIpv6Prefix,
  twinCollision,
  twinOf,
  twinPrefix,
} from "#core/address/twin.ts";

function prefix(text: string) {
  const parsed = parsePrefix(text);
  if (parsed === undefined) throw new Error(text);
  return parsed;
}

test.each([
  ["fd00:77::/64", "fd00:77::a4d:305", "fd00:77::a4d:300/120"],
  ["2001:db8::1:0:0/96", "2001:db8::1:a4d:305", "2001:db8::1:a4d:300/120"],
  ["fd20::7:0/112", "fd20::7:305", "fd20::7:300/120"],
  ["fd20::100/120", "fd20::105", "fd20::100/120"],
])("%s gives 10.77.3.5 the twin %s, and leads back", (text, twin, block) => {
  const range = prefix("10.77.3.0/24");
  expect(twinOf(prefix(text), ip("10.77.3.5"))).toBe(twin);
  expect(formatPrefix(twinPrefix(prefix(text), range))).toBe(block);
  expect(ipv4OfTwin(prefix(text), ip(twin), [range])).toBe("10.77.3.5");
});

test.each(["fd00:77::1:a4d:5", "fd00:78::a4d:5", "10.77.0.5"])("%s is no twin", (text) => {
  expect(ipv4OfTwin(prefix("fd00:77::/64"), ip(text), [])).toBeUndefined();
});

test.each([
  ["10.0.0.0/8", "is not an IPv6 prefix"],
  ["fd00::1/64", "host bits"],
  ["fd00::/127", "length"],
  ["fe80::/64", "neither private"],
  ["ff02::/64", "neither private"],
])("%s is refused as a prefix", (text, reason) => {
  expect(parseIpv6Prefix(text)).toContain(reason);
});

test("a collision is reported exactly where two addresses share a twin", () => {
  const ranges = ["0/27", "0/28", "16/28", "32/28", "48/29", "64/30", "84/30"].map((end) =>
    prefix(`10.0.0.${end}`),
  );
  for (const length of [96, 121, 122, 123, 124, 126])
    for (const one of ranges)
      for (const other of ranges) {
        const ipv6 = prefix(`fd00::/${length}`);
        const addresses = new Set(
          [one, other].flatMap((range) =>
            Array.from({ length: Number(prefixSize(range)) }, (_, index) =>
              ipFromNumber(4, range.base + BigInt(index)),
            ),
          ),
        );
        const twins = new Set([...addresses].map((address) => twinOf(ipv6, address)));
        expect(twinCollision(ipv6, [one, other]) !== undefined).toBe(twins.size < addresses.size);
      }
});
