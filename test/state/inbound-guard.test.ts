// pool.json keeps an older release from opening what ipv6-drop-inbound has closed.

import { expect, test } from "vitest";
import { formatPoolFile, parsePoolFile } from "#state/pool-file.ts";

const CLOSED = {
  platform: "local",
  subnet: "10.9.0.0/24",
  gateway: "10.9.0.1",
  ipv6Prefix: "2001:db8:9::/64",
  ipv6DropInbound: true,
};

test.each([
  ["closes a prefix", {}, [expect.stringContaining("lacks ipv6-drop-inbound")]],
  ["is off", { ipv6DropInbound: false }, undefined],
  ["has no prefix", { ipv6Prefix: undefined }, undefined],
  ["has no iptables rules", { manageIptables: false }, undefined],
])("where the setting %s, an older release refuses only what it would open", (_, change, away) => {
  const text = formatPoolFile(parsePoolFile(JSON.stringify({ ...CLOSED, ...change }), "pool"));
  expect(JSON.parse(text).away).toEqual(away);
  expect(parsePoolFile(text, "pool").away).toEqual([]);
});
