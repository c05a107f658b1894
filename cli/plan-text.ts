// A plan for people: its steps by number, what becomes of the container runtime's default network, its warnings.

import type { DefaultChange } from "#conflist/default-network.ts";
import { ABSENT, type Step } from "#provision/plan.ts";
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
    ...steps
      .filter(({ detail }) => detail !== ABSENT)
      .map((step, index) => `${index + 1}. ${stepInWords(step)}\n`),
    ...changes.map(({ name, from, to }) => `   ${name}: ${from} → ${to}\n`),
    ...(conflists.length === 0
      ? []
      : [`the broker writes, once it serves: ${conflists.join(" ")}\n`]),
    ...(defaultNetwork === undefined ? [] : [defaultNetworkInWords(defaultNetwork)]),
    ...warnings.map((warning) => `warning: ${warning}\n`),
  ].join("");

export const verbOf = ({ action }: Step): string => (action === "make" ? "create" : action);

function stepInWords(step: Step): string {
  const { target, detail } = step;
  // The detail of a step on the node's network is a whole instruction.
  if (target === "node") return step.action === "keep" ? `keep ${detail}` : detail;
  return `${verbOf(step)} ${target}: ${detail}`;
}

export function defaultNetworkInWords({ before, after }: DefaultChange): string {
  const name = (file: NonNullable<DefaultChange["before"]>) => `${file.network} (${file.fileName})`;
  if (after === undefined) return "the container runtime will have no default network\n";
  if (before?.fileName === after.fileName)
    return `${name(after)} stays the runtime's default network\n`;
  return `${name(after)} becomes the runtime's default network${before === undefined ? "" : `, instead of ${name(before)}`}\n`;
}
