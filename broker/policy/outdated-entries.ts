// Finds the entries of a policy that list guests by an earlier IPv6 prefix.

import type { Prefix } from "#core/address/prefix.ts";
import { type Span, countWithin, spanOf } from "#core/address/span.ts";
import { formatEntry } from "#core/policy/entry.ts";
import type { Policy } from "#core/policy/policy.ts";
import { twinRange } from "#broker/node/old-prefixes.ts";

const coversTwins = (range: Span, prefix: Prefix): boolean =>
  countWithin([range], spanOf(twinRange(prefix))) > 0n;

function isInside({ first, last }: Span, prefix: Prefix): boolean {
  const whole = spanOf(prefix);
  return first >= whole.first && last <= whole.last;
}

/** A range that is larger than the old prefix, such as 2000::/3, also lists other hosts and is not outdated. */
export function outdatedEntries(
  policy: Policy,
  old: readonly Prefix[],
  current: Prefix,
): readonly string[] {
  const outdated = [...policy.out, ...policy.in].filter(
    ({ target }) =>
      target.kind === "addresses" &&
      target.family === 6 &&
      old.some((prefix) => isInside(target, prefix) && coversTwins(target, prefix)) &&
      !coversTwins(target, current),
  );
  return [...new Set(outdated.map(formatEntry))];
}
