// cocoon-net pool add: enlarges a serving node's pool.

import { Command } from "commander";
import type { BlockAnswer } from "#api/blocks.ts";
import type { Context } from "#cli/context.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { DRY_RUN } from "#cli/plan-text.ts";
import { addSettings } from "#cli/setting-options.ts";

export function poolCommand(context: Context): Command {
  const add = new Command("add")
    .description("add a block of addresses to this node's pool while the broker serves")
    .argument("[cidr]", "an unused IPv4 range; in a cluster, leave it out to get a free block")
    .option("--attached", "on an adopted cloud node: you have attached the range to the machine")
    .option("--dry-run", "check the range against this machine, change nothing")
    .addOption(outputOption());
  addSettings(add, "pool").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net pool add 10.88.101.0/24\n  cocoon-net pool add\n\nThe broker first claims the block in its central store and attaches it in the cloud, where it has them.\nNo lease changes. The block's first host address becomes its gateway.\nIf the command is interrupted and cocoon-net status shows no new block, run it again.\nOn Volcengine, use cocoon-net init --pool-size instead.",
  );
  add.action(
    async (
      subnet: string | undefined,
      { attached, dryRun }: { readonly attached?: true; readonly dryRun?: true },
    ) => {
      const client = context.client(await context.config(add));
      const answer = await context.terminal.progress("adding the block", () =>
        client.addBlock({ subnet, attached, dryRun }),
      );
      await showAnswer(context, add, answer, () => inWords(answer, attached === true));
    },
  );
  return new Command("pool")
    .description("enlarge this node's pool")
    .helpCommand(false)
    .addCommand(add);
}

function inWords(
  { subnet = "a free block", dryRun, steps, size }: BlockAnswer,
  attached: boolean,
): string {
  if (steps.length === 0) return `The pool already has ${subnet}.\n`;
  if (dryRun) return `${DRY_RUN}Would add ${subnet} (${steps.join(", ")}).\n`;
  const routing =
    attached || steps.includes("cloud")
      ? ""
      : `Other hosts need a route for ${subnet} to this node.\n`;
  return `Added ${subnet} (${steps.join(", ")}). The pool now has ${size} addresses.\n${routing}`;
}
