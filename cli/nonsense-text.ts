// Entries of the central store that make no sense: told beside the answer, which goes without them.

import type { Nonsense } from "#cluster/read-nodes.ts";
import { oneLine } from "./text-table.ts";
import type { Terminal } from "./terminal.ts";

const MAX_TOLD = 10;

export function tellNonsense(terminal: Terminal, nonsense: readonly Nonsense[]): void {
  const warn = (text: string) =>
    terminal.err(`${terminal.colour("yellow", "warning")}: ${oneLine(text)}\n`);
  for (const { key, fault } of nonsense.slice(0, MAX_TOLD))
    warn(`${key} is invalid and was skipped: ${fault}`);
  if (nonsense.length > MAX_TOLD) warn(`and ${nonsense.length - MAX_TOLD} more entries`);
}
