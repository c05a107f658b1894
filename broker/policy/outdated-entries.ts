// Finds the entries of a policy that allowed guests under an earlier IPv6 prefix, and have no counterpart under the current one.

import type { Prefix } from "#core/address/prefix.ts";
import { countWithin, spanOf } from "#core/address/span.ts";
import { type Entry, formatEntry, formatService } from "#core/policy/entry.ts";
import type { Policy } from "#core/policy/policy.ts";
import { twinRange } from "#broker/node/old-prefixes.ts";

const coversTwins = ({ target }: Entry, prefix: Prefix): boolean =>
  target.kind === "addresses" &&
  target.family === 6 &&
  countWithin([target], spanOf(twinRange(prefix))) > 0n;

const serviceOf = ({ service }: Entry): string => (service ? formatService(service) : "");

/** A counterpart is in the same list, and allows the same service or all. */
export function outdatedEntries(
  policy: Policy,
  old: readonly Prefix[],
  current: Prefix,
): readonly string[] {
  const outdated = [policy.out, policy.in].flatMap((list) => {
    const renumbered = new Set(list.filter((one) => coversTwins(one, current)).map(serviceOf));
    if (renumbered.has("")) return [];
    return list.filter(
      (one) => old.some((prefix) => coversTwins(one, prefix)) && !renumbered.has(serviceOf(one)),
    );
  });
  return [...new Set(outdated.map(formatEntry))];
}
