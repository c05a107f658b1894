// Shows the steps of `install` or `uninstall`, and performs them unless this is a dry run.

import type { Command } from "commander";
import type { Context } from "#cli/context.ts";
import { showAnswer } from "#cli/output.ts";
import { planInWords } from "#cli/plan-text.ts";
import type { Step } from "#provision/plan.ts";

export interface Action {
  readonly step: Step;
  readonly perform?: () => void | Promise<void>;
}

/** Returns false after a dry run. */
export async function performActions(
  context: Context,
  command: Command,
  actions: readonly Action[],
  warnings: readonly string[] = [],
): Promise<boolean> {
  const dryRun = command.opts<{ dryRun?: true }>().dryRun === true;
  const plan = { dryRun, steps: actions.map(({ step }) => step), warnings };
  await showAnswer(context, command, plan, () => planInWords(plan));
  if (dryRun) return false;
  for (const { step, perform } of actions) if (step.action !== "keep") await perform?.();
  return true;
}
