// Shows the node's leases once, or again whenever they change.

import type { Command } from "commander";
import type { LeaseAnswer } from "#api/contract.ts";
import { toBrokerError } from "#core/errors.ts";
import { SECOND } from "#core/time.ts";
import { type Context, lenientConfig } from "#cli/context.ts";
import { isForPrograms, isWide, showAnswer } from "#cli/output.ts";
import { readNode } from "#cli/read-node.ts";
import { pause } from "#io/wait.ts";
import {
  type Selection,
  forPrograms,
  fullTable,
  screenTable,
  selectLeases,
} from "./lease-table.ts";

/** A watcher keeps the broker busy for at most one part in this many of the time. */
const SHARE = 10;

function tableOf(
  { terminal: { screen }, now }: Context,
  leases: readonly LeaseAnswer[],
  wide: boolean,
): string {
  return screen === undefined || wide
    ? fullTable(leases, wide, now())
    : screenTable(leases, screen.columns(), now());
}

const show = (context: Context, command: Command, leases: readonly LeaseAnswer[]): Promise<void> =>
  showAnswer(context, command, leases.map(forPrograms), (wide) => tableOf(context, leases, wide));

export async function listLeases(
  context: Context,
  command: Command,
  selection: Selection,
): Promise<void> {
  const all = await readNode(context, await lenientConfig(context, command), (node) =>
    node.leases(),
  );
  const leases = selectLeases(all, selection);
  await show(context, command, leases);
  if (leases.length === 0 && selection.search !== undefined && !isForPrograms(command))
    context.terminal.err(`note: no lease matches ${JSON.stringify(selection.search)}\n`);
}

/** Redraws a terminal; a pipe gets the list again after each change. Outlasts a restart of the broker. */
export async function watchLeases(
  context: Context,
  command: Command,
  selection: Selection,
): Promise<void> {
  const { terminal } = context;
  const client = context.client(await lenientConfig(context, command));
  const screen = isForPrograms(command) ? undefined : terminal.screen;
  const signal = context.interrupted();
  let shown = "";
  while (!signal.aborted) {
    const began = performance.now();
    try {
      const leases = selectLeases(await client.leases(), selection);
      const content = JSON.stringify(leases);
      if (screen !== undefined) {
        const visible = leases.slice(0, Math.max(1, screen.rows() - 3));
        screen.clear();
        terminal.out(
          `${tableOf(context, visible, isWide(command))}${visible.length} of ${leases.length} shown; Ctrl-C quits\n`,
        );
      } else if (content !== shown) {
        if (command.getOptionValue("output") === "yaml") terminal.out("---\n");
        await show(context, command, leases);
      }
      shown = content;
    } catch (thrown) {
      const { code, message } = toBrokerError(thrown);
      if (code !== "not-ready" && shown === "") throw thrown;
      if (shown !== message) terminal.err(`warning: ${message}; retrying\n`);
      shown = message;
    }
    const rest = Math.min(10 * SECOND, Math.max(SECOND, (performance.now() - began) * SHARE));
    // Rejects only when the signal aborts, which ends the loop.
    await pause(rest, signal);
  }
}
