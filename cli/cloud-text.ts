// What the cloud shows of this node, for people.

import type { CloudSide } from "#provision/cloud-side.ts";
import type { Difference } from "#provision/cloud.ts";
import { formatPairs, formatTable } from "./text-table.ts";

export function cloudInWords({
  platform,
  state,
  degraded,
  differences,
  unread,
}: CloudSide): string {
  const pairs = formatPairs([
    ["cloud", `${platform}, provisioning ${state}`],
    ...degraded.map((reason): [string, string] => ["degraded", reason]),
    ...(unread === undefined ? [] : [["not read", unread] as [string, string]]),
  ]);
  return `${pairs}${unread === undefined ? differencesInWords(differences) : ""}`;
}

/** Where pool.json and the cloud disagree. */
export const differencesInWords = (differences: readonly Difference[]): string =>
  differences.length === 0
    ? "the cloud matches pool.json\n"
    : formatTable(
        ["WHAT", "POOL.JSON", "CLOUD", "NEXT"],
        differences.map(({ what, recorded, found, hint }) => [what, recorded, found, hint]),
      );
