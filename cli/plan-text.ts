// A plan for people: its steps by number, what becomes of the container runtime's default network, its warnings.

import type { DefaultChange } from "#conflist/default-network.ts";
import type { Step } from "#provision/plan.ts";
import type { PoolChange } from "#state/pool-changes.ts";

/** What to do when the node has its pool. */
export const NEXT_AFTER_POOL =
  "next: systemctl enable cocoon-net && systemctl restart cocoon-net (without systemd: cocoon-net daemon)\n";

/** What every dry run says first. */
export const DRY_RUN = "dry run: nothing is changed\n";

export interface ShownPlan {
  readonly dryRun: boolean;
  readonly steps: readonly Step[];
  /** Of pool.json, which the last step writes. */
  readonly changes?: readonly PoolChange[];
  readonly warnings?: readonly string[];
  /** Paths of what the broker writes. */
  readonly conflists?: readonly string[];
  readonly defaultNetwork?: DefaultChange;
}

export const planInWords = ({
  dryRun,
  steps,
  changes = [],
  warnings = [],
  conflists = [],
  defaultNetwork,
}: ShownPlan): string =>
  [
    dryRun ? DRY_RUN : "",
    ...steps.map(
      ({ action, target, detail }, index) => `${index + 1}. ${action} ${target}: ${detail}\n`,
    ),
    ...changes.map(({ name, from, to }) => `   ${name}: ${from} → ${to}\n`),
    ...(conflists.length === 0
      ? []
      : [`the broker writes, once it serves: ${conflists.join(" ")}\n`]),
    ...(defaultNetwork === undefined ? [] : [defaultNetworkInWords(defaultNetwork)]),
    ...warnings.map((warning) => `warning: ${warning}\n`),
  ].join("");

export function defaultNetworkInWords({ before, after }: DefaultChange): string {
  const name = (file: DefaultChange["before"]) =>
    file === undefined ? "none" : `${file.network} (${file.fileName})`;
  return `default network of the container runtime: before ${name(before)}, after ${name(after)}\n`;
}
