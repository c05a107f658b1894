// The addresses that count as the internet, for the policy `public` and for the answers to listed domains.

import type { Family } from "#core/address/address.ts";
import { type Prefix, parsePrefix } from "#core/address/prefix.ts";
import { joined, spanOf, without } from "#core/address/span.ts";
import type { AddressRange } from "./entry.ts";

const prefixes = (...texts: readonly string[]): readonly Prefix[] =>
  texts.flatMap((text) => parsePrefix(text) ?? []);

const UNICAST = prefixes("0.0.0.0/0", "2000::/3");

/** RFC 6890, without the ranges for documentation. 6to4 and Teredo addresses can carry a private IPv4 address. */
const SPECIAL = prefixes(
  "0.0.0.0/8",
  "10.0.0.0/8",
  "100.64.0.0/10",
  "127.0.0.0/8",
  "169.254.0.0/16",
  "172.16.0.0/12",
  "192.0.0.0/24",
  "192.168.0.0/16",
  "198.18.0.0/15",
  "224.0.0.0/3",
  // Azure's host agent.
  "168.63.129.16/32",
  "2001::/32",
  "2002::/16",
);

/** `internal`: the ranges of the node and its cluster, which may be global addresses. */
export function internetRanges(
  family: Family,
  internal: readonly Prefix[],
): readonly AddressRange[] {
  const spans = (all: readonly Prefix[]) =>
    joined(all.filter((prefix) => prefix.family === family).map(spanOf));
  return without(spans(UNICAST), spans([...SPECIAL, ...internal])).map((span) => ({
    family,
    ...span,
  }));
}
