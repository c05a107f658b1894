// Reads how many packets each policy has refused, from the kernel's counters.

import * as z from "zod/mini";
import { parseJson } from "#core/parse-json.ts";
import { counterOf } from "#broker/node/policy-sets.ts";

const listing = z.object({
  nftables: z.array(
    z.object({ counter: z.optional(z.object({ name: z.string(), packets: z.number() })) }),
  ),
});

/** `text` is what `nft -j list counters` prints. */
export function refusalsIn(text: string): ReadonlyMap<string, number> {
  const { nftables = [] } = z.safeParse(listing, parseJson(text)).data ?? {};
  const counters = nftables.flatMap(({ counter }) => counter ?? []);
  return new Map(counters.map(({ name, packets }) => [name.slice(counterOf("").length), packets]));
}
