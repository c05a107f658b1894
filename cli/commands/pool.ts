// cocoon-net pool add and pool remove: change the blocks of a serving node's pool.

import { Command } from "commander";
import type { BlockAnswer, RemovalAnswer } from "#api/blocks.ts";
import { parsePrefix, prefixSize } from "#core/address/prefix.ts";
import { requireConsent, shown } from "#cli/consent.ts";
import type { Context } from "#cli/context.ts";
import { outputOption, showAnswer } from "#cli/output.ts";
import { DRY_RUN } from "#cli/plan-text.ts";
import { addSettings } from "#cli/setting-options.ts";

/** A larger block is more likely a typing error than a wish. */
const LARGEST_UNASKED = 16;

export const poolCommand = (context: Context): Command =>
  new Command("pool")
    .description("add a block to this node's pool, or remove one")
    .helpCommand(false)
    .addCommand(addCommand(context))
    .addCommand(removeCommand(context));

function addCommand(context: Context): Command {
  const add = new Command("add")
    .description("add a block of addresses to this node's pool while the broker serves")
    .argument("[cidr]", "an unused IPv4 range; in a cluster, leave it out to get a free block")
    .option("--attached", "on an adopted cloud node: you have attached the range to the machine")
    .option("--dry-run", "check the range against this machine, change nothing")
    .option("-y, --yes", `do not ask before adding a block larger than a /${LARGEST_UNASKED}`)
    .addOption(outputOption());
  addSettings(add, "pool").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net pool add 10.77.101.0/24\n  cocoon-net pool add\n\nThe broker first claims the block in its central store and attaches it in the cloud, where it has them.\nNo lease changes. The block's first host address becomes its gateway.\nIf the command is interrupted and cocoon-net status shows no new block, run it again.\nOn Volcengine, use cocoon-net init --pool-size instead.",
  );
  return add.action(
    async (
      subnet: string | undefined,
      { attached, dryRun, yes }: Partial<Record<"attached" | "dryRun" | "yes", true>>,
    ) => {
      const client = context.client(await context.config(add));
      const block = parsePrefix(subnet ?? "");
      if (!dryRun && !yes && block !== undefined && block.length < LARGEST_UNASKED) {
        const { steps } = await client.addBlock({ subnet, attached, dryRun: true });
        const reason = `${subnet} has ${prefixSize(block).toLocaleString("en-US")} addresses, and this host would no longer reach any other machine in that range`;
        const because = steps.length === 0 ? [] : [reason];
        await requireConsent(context, { yes: false, because, question: "Add it?" });
      }
      const answer = await context.terminal.progress("adding the block", () =>
        client.addBlock({ subnet, attached, dryRun }),
      );
      await showAnswer(context, add, answer, () => inWords(answer, attached === true));
    },
  );
}

function removeCommand(context: Context): Command {
  const remove = new Command("remove")
    .description("drain an added block, then remove it from this node's pool")
    .argument("<cidr>", "a block that was added to the pool")
    .option("--dry-run", "show the block's leases, change nothing")
    .addOption(outputOption());
  addSettings(remove, "pool").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net pool remove 10.77.101.0/24\n\nThe block allocates nothing more. Its pods and VMs keep their addresses.\nAfter the last lease, the broker detaches the block in the cloud and frees it in the central store.\nOn an adopted cloud node, detach the range yourself afterwards.\nTo cancel, run cocoon-net pool add with the same block.",
  );
  return remove.action(async (subnet: string, { dryRun }: { readonly dryRun?: true }) => {
    const client = context.client(await context.config(remove));
    const answer = await context.terminal.progress("removing the block", () =>
      client.removeBlock({ subnet, dryRun }),
    );
    await showAnswer(context, remove, answer, () => removalInWords(answer));
  });
}

function removalInWords({ subnet, dryRun, removed, leased, moved, size }: RemovalAnswer): string {
  let wait = "once its last addresses have cooled down";
  if (leased.length > 0) wait = `when these leases end: ${shown(leased).join(", ")}`;
  else if (moved !== undefined)
    wait = `when the addresses that moved to other nodes are back: ${shown(moved).join(", ")}`;
  if (dryRun)
    return `${DRY_RUN}Would ${removed ? `remove ${subnet}` : `drain ${subnet}, and remove it ${wait}`}.\n`;
  if (removed) return `Removed ${subnet}. The pool now has ${size} addresses.\n`;
  return `${subnet} is draining: it allocates nothing more.\nThe broker removes it ${wait}.\nTo keep it: cocoon-net pool add ${subnet}\n`;
}

function inWords(
  { subnet = "a free block", dryRun, steps, size, routedByNodes, kept = false }: BlockAnswer,
  attached: boolean,
): string {
  if (steps.length === 0) return `The pool already has ${subnet}.\n`;
  if (dryRun) return `${DRY_RUN}Would add ${subnet} (${steps.join(", ")}).\n`;
  const routing =
    attached || kept || steps.includes("cloud")
      ? ""
      : routedByNodes === true
        ? "The other nodes route the block by themselves.\n"
        : `Other hosts need a route for ${subnet} to this node.\n`;
  return `Added ${subnet} (${steps.join(", ")}). The pool now has ${size} addresses.\n${routing}`;
}
