// The node's own pool: which addresses of its subnet, or of the cloud's list, may be given away.

import { fc } from "#test/kit/property.ts";
import { describe, expect, it } from "vitest";
import { ip, ipFamily, ipv4FromUint } from "#core/address/address.ts";
import { commonRanges, isAllocatable, nodePool, poolSize } from "#core/space/pool.ts";
import { type Prefix, parsePrefix } from "#core/address/prefix.ts";
import { type Range, formatRange } from "#core/address/range.ts";

const prefix = (text: string): Prefix => parsePrefix(text) ?? expect.fail(`not a prefix: ${text}`);
const hosts = (network: string, ...last: number[]): string[] =>
  last.map((one) => `${network}.${one}`);

describe("the node's pool", () => {
  const shown = (ranges: readonly Range[] | undefined) => ranges?.map(formatRange);
  it.each<[string, string, string, string[] | undefined, string[], bigint]>([
    ["the whole subnet", "10.0.0.0/24", "10.0.0.1", undefined, ["10.0.0.1-10.0.0.254"], 253n],
    ["gateway last", "10.0.0.0/24", "10.0.0.254", undefined, ["10.0.0.1-10.0.0.254"], 253n],
    ["gateway elsewhere", "10.0.0.0/24", "10.9.0.1", undefined, ["10.0.0.1-10.0.0.254"], 254n],
    ["/29", "10.0.0.0/29", "10.0.0.1", undefined, ["10.0.0.1-10.0.0.6"], 5n],
    ["/31 (RFC 3021)", "10.0.0.0/31", "10.0.0.0", undefined, ["10.0.0.0-10.0.0.1"], 1n],
    ["/32", "10.0.0.7/32", "10.0.0.1", undefined, ["10.0.0.7-10.0.0.7"], 1n],
    ["IPv6 /125", "2001:db8::/125", "2001:db8::1", undefined, ["2001:db8::1-2001:db8::7"], 6n],
    [
      "IPv6 /127 (RFC 6164)",
      "2001:db8::/127",
      "2001:db8::",
      undefined,
      ["2001:db8::-2001:db8::1"],
      1n,
    ],
    [
      "scattered addresses",
      "10.0.0.0/24",
      "10.0.0.1",
      hosts("10.0.0", 9, 4, 255, 3, 200, 5, 0, 1, 2, 4),
      ["10.0.0.2-10.0.0.5", "10.0.0.9-10.0.0.9", "10.0.0.200-10.0.0.200"],
      6n,
    ],
    [
      "runs end at the gateway",
      "10.0.0.0/24",
      "10.0.0.4",
      hosts("10.0.0", 2, 3, 4, 5, 6),
      ["10.0.0.2-10.0.0.3", "10.0.0.5-10.0.0.6"],
      4n,
    ],
    ["no addresses", "10.0.0.0/24", "10.0.0.1", [], [], 0n],
  ])("%s", (_name, subnet, gateway, ips, expected, count) => {
    const pool = nodePool({
      subnet: prefix(subnet),
      gateway: ip(gateway),
      ...(ips === undefined ? {} : { ips: ips.map(ip) }),
    });
    expect(pool).toMatchObject({ name: "node", routed: true });
    expect(shown(pool.sets[0])).toEqual(expected);
    expect(pool.sets).toHaveLength(1);
    expect(poolSize(pool.sets[0] ?? [])).toBe(count);
    expect(isAllocatable(pool.sets[0] ?? [], ip(gateway))).toBe(false);
    for (const range of pool.sets[0] ?? [])
      expect(range).toMatchObject({ gateway, family: ipFamily(ip(gateway)) });
  });

  it("counts a /64 exactly", () => {
    const pool = nodePool({ subnet: prefix("2001:db8::/64"), gateway: ip("2001:db8::1") });
    expect(poolSize(pool.sets[0] ?? [])).toBe(2n ** 64n - 2n);
  });

  it.each(["10.0.1.5", "2001:db8::1"])("refuses %s outside the subnet", (outside) => {
    const options = {
      subnet: prefix("10.0.0.0/24"),
      gateway: ip("10.0.0.1"),
      ips: [ip("10.0.0.5"), ip(outside)],
    };
    expect(() => nodePool(options)).toThrow(
      `pool address ${outside} is not in the node's subnet 10.0.0.0/24`,
    );
  });
});

it("what two pools have in common is what both can give", () => {
  const subnets = ["10.0.0.0/28", "10.0.1.0/29", "10.0.0.128/28"].map(prefix);
  const blocks = fc.subarray(subnets).chain((chosen) =>
    fc.tuple(
      ...chosen.map((subnet) => {
        const first = Number(subnet.base);
        const ips = fc.subarray(
          Array.from({ length: 8 }, (_, index) => ipv4FromUint(first + index)),
        );
        return fc.record({
          subnet: fc.constant(subnet),
          gateway: fc.constant(ipv4FromUint(first + 1)),
          ips: fc.option(ips, { nil: undefined }),
        });
      }),
    ),
  );
  const all = subnets.flatMap(({ base }) =>
    Array.from({ length: 16 }, (_, index) => ipv4FromUint(Number(base) + index)),
  );
  const sets = blocks.map(
    (chosen) =>
      nodePool({ subnet: prefix("10.9.0.0/30"), gateway: ip("10.9.0.1"), blocks: chosen })
        .sets[0] ?? [],
  );
  fc.assert(
    fc.property(sets, sets, (one, other) => {
      const common = commonRanges(one, other);
      const both = (address: (typeof all)[number]) =>
        isAllocatable(one, address) && isAllocatable(other, address);
      expect(all.filter((address) => isAllocatable(common, address))).toEqual(all.filter(both));
    }),
  );
});
