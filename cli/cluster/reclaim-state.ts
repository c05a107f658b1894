// cocoon-net reclaim: what is on its way back, and the brake.

import type { Command } from "commander";
import { readRules } from "#cluster/cluster-settings.ts";
import { uncheckedNodes } from "#cluster/moves/rollback.ts";
import { pauseReclaim, resumeReclaim } from "#cluster/reclaim/pause.ts";
import { readReclaim } from "#cluster/reclaim/reclaim-view.ts";
import type { Context } from "#cli/context.ts";
import { showAnswer } from "#cli/output.ts";
import { formatPairs, formatTable, oneLine } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";

export async function listReclaim(context: Context, command: Command): Promise<void> {
  const central = await context.store(await context.config(command));
  await using store = central.store;
  const [view, [leader]] = await context.terminal.progress("reading the nodes", () =>
    Promise.all([readReclaim(central), store.get([central.keys.leader])]),
  );
  const { rules, brake } = view;
  const nodes = [...view.sagas].map(([node, { saga }]) => ({ node, ...saga }));
  const led = leader === undefined ? "nobody" : nameIn(leader.value);
  const data = { reclaim: rules.reclaim, leader: led, suspended: brake.suspended, nodes };
  await showAnswer(context, command, data, () => {
    const state = formatPairs([
      ["reclaim", rules.reclaim],
      ["led by", led],
      ["suspended", brake.suspended === "" ? "no" : oneLine(brake.suspended)],
    ]);
    const rows = nodes.map(({ node, epoch, step, since, blocks, heir }) => [
      node,
      String(epoch),
      step,
      relative(Date.parse(since), context.now()),
      blocks.join(" "),
      heir || "nobody",
    ]);
    return `${state}\n${formatTable(["NODE", "EPOCH", "STEP", "BEGUN", "SUBNET", "TAKEN OVER BY"], rows)}`;
  });
}

function nameIn(text: string): string {
  try {
    return oneLine(String(JSON.parse(text).name));
  } catch {
    return "unknown (the entry is invalid)";
  }
}

export async function pauseByHand(
  context: Context,
  command: Command,
  reason: string,
): Promise<void> {
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  await pauseReclaim(central, reason || "by hand");
  context.terminal.err("done: reclaim is paused\nnext: cocoon-net reclaim resume\n");
}

export async function resumeByHand(context: Context, command: Command): Promise<void> {
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  await resumeReclaim(central);
  const { reclaim } = await readRules(central);
  const [marker] = await central.store.get([central.keys.rollback]);
  const [awaited] = await uncheckedNodes(central, marker);
  if (awaited !== undefined)
    context.terminal.err(
      `note: ${oneLine(awaited)} has not checked the restored store, so dead nodes' addresses still wait. Start its broker; if it serves none of them, run this command again\n`,
    );
  const next =
    reclaim === "manual"
      ? "next: reclaim is manual; free a dead node with cocoon-net node forget\n"
      : "";
  context.terminal.err(`done: reclaim is resumed\n${next}`);
}
