// The IPv6 dimension of the VM torture: the node's prefixes, and what the sets must hold under each.

import assert from "node:assert/strict";
import type { bootKernel } from "#test/kit/fake-bridge.ts";

/** Each start of the broker takes the next one. */
export const PREFIXES = [undefined, "fd00:9::/64", "fd00:9::/120"] as const;
type Ipv6Prefix = (typeof PREFIXES)[number];

/** Written without the product's function. The tortures' addresses are in 10.9.0.0/24. */
export const twinText = (prefix: Ipv6Prefix, text: string): string =>
  text.replaceAll(
    /\b10\.9\.0\.(\d+)/g,
    (_, low) => `fd00:9::${prefix === "fd00:9::/64" ? "a09:" : ""}${Number(low).toString(16)}`,
  );

/** A twin passes, waits and is blocked exactly where its IPv4 address is. */
export function checkTwins({ sets }: ReturnType<typeof bootKernel>, prefix: Ipv6Prefix): void {
  for (const name of ["addresses", "leased", "waiting", "blocked"]) {
    const twins = [...(sets.get(`cocoon-net ${name}`) ?? [])].map((key) => twinText(prefix, key));
    assert.deepEqual(sets.get(`cocoon-net ${name}6`), prefix && new Set(twins), `the set ${name}6`);
  }
}
