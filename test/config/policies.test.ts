// The settings `policies` and `vm-policy`, as people write them.

import { expect, test } from "vitest";
import { loadConfig } from "#config/load.ts";

const load = (text: string, environment = {}) => loadConfig({ readFile: () => text, environment });
const outOf = async (entry: string) =>
  (await load(`policies: {a: {out: [${JSON.stringify(entry)}]}}`)).policies["a"]?.out;

test("a node has no policy by default", async () => {
  expect(await load("")).toMatchObject({ vmPolicy: "open", policies: {} });
  expect((await load("policies:\n  # a: {}\n")).policies).toEqual({});
});

test("the file and the variable give the same policies", async () => {
  const policies = {
    build: { out: ["example.org tcp/443", "203.0.113.0/24 tcp/443"], in: ["10.0.0.0/8 tcp/22"] },
    "007": { out: [], in: [] },
    one: { out: ["dns"], in: [] },
  };
  const file = `vm-policy: 007
policies:
  build:
    out: [example.org tcp/443, 203.0.113.0/24 tcp/443]
    in:
      - 10.0.0.0/8 tcp/22
  007:
  one: {out: dns, in: }`;
  expect(await load(file)).toMatchObject({ vmPolicy: "007", policies });
  expect((await load("", { COCOON_NET_POLICIES: JSON.stringify(policies) })).policies).toEqual(
    policies,
  );
});

test.each([
  ["10.0.0.1", "10.0.0.1"],
  ["10.0.0.1/32 443", "10.0.0.1 tcp/443"],
  [" Example.org.  TCP 443 ", "example.org tcp/443"],
  ["10.0.0.5 - 10.0.0.9 53/udp", "10.0.0.5-10.0.0.9 udp/53"],
  ["10.0.0.0-10.0.0.255 udp:5000-5010", "10.0.0.0/24 udp/5000-5010"],
  ["2001:DB8:0::/32 icmp", "2001:db8::/32 icmp"],
  ["dns tcp/853", "dns tcp/853"],
  ["internal.", "internal."],
])("the entry %j is %j", async (written, read) => {
  expect(await outOf(written)).toEqual([read]);
});

test.each([
  ["10.0.0.1/8", "write 10.0.0.0/8"],
  ["10.0.0.9-10.0.0.1", "from a lower to a higher address"],
  ["10.0.0.1-::1", "of one family"],
  ["10.0.0.256", "is not an entry"],
  ["any", "is not an entry"],
  ["tcp/443", "is not an entry"],
  ["https://example.org", "is not an entry"],
  ["a.org/#/1.1.1.1", "is not an entry"],
  ["*.example.org", "includes its subdomains"],
  ["example.org:443", "write example.org tcp/443"],
  ["example.org tcp/80 tcp/443", "one protocol or port"],
  ["example.org sctp", "one protocol or port"],
  ["example.org tcp/0", "from 1 to 65535"],
  ["example.org tcp/443-80", "the lower one first"],
  ["10.0.0.1 icmp/8", "ICMP has none"],
])("the entry %j is refused", async (written, why) => {
  await expect(outOf(written)).rejects.toThrow(why);
});

test.each([
  ["policies: [a]", "expected a map"],
  ["policies: {public: {}}", "is built in"],
  ["policies: {'a b': {}}", "needs a name"],
  ["policies: {a: [dns]}", "is not a map"],
  ["policies: {a: {egress: [dns]}}", "the only keys are out and in"],
  ["policies: {a: {in: [example.org]}}", "can only be destinations"],
  ["policies: {a: {out: [example.org tcp/80,443]}}", '"443" in out'],
  ["vm-policy: constructor", 'no policy is named "constructor"'],
])("%s is refused", async (file, why) => {
  await expect(load(file)).rejects.toThrow(why);
});
