// cocoon-net reclaim: what is on its way back, and the brake.

import type { Command } from "commander";
import { formatPrefix } from "#core/address/prefix.ts";
import { listFirst } from "#core/first-few.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { readRules } from "#cluster/cluster-settings.ts";
import { skipCheck } from "#cluster/moves/rollback.ts";
import { pauseReclaim, resumeReclaim } from "#cluster/reclaim/pause.ts";
import { readReclaim } from "#cluster/reclaim/reclaim-view.ts";
import { readRollCall } from "#cluster/roll-call.ts";
import type { Context } from "#cli/context.ts";
import { showAnswer } from "#cli/output.ts";
import { formatPairs, formatTable, oneLine } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";

const MAX_NOTES = 8;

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
  await noteUnchecked(context, central);
}

export async function noteUnchecked({ terminal }: Context, central: CentralStore): Promise<void> {
  const { unchecked, withheld } = await readRollCall(central);
  const lost = Map.groupBy(withheld, ({ node }) => node);
  const names = new Set([...lost.keys(), ...unchecked]);
  for (const name of names.values().take(MAX_NOTES)) {
    const node = oneLine(name);
    const blocks = [...new Set(lost.get(name)?.map(({ prefix }) => formatPrefix(prefix)))];
    terminal.err(
      blocks.length === 0
        ? `note: dead nodes' addresses wait until ${node} has checked the store since the last restore or pause of reclaim\nnext: start its broker; if the store was not restored, or no address has moved to ${node} since the backup: cocoon-net reclaim resume --without ${node}\n`
        : `note: the restored store lacks ${listFirst(blocks, MAX_NOTES)} of ${node}; these and dead nodes' addresses wait until ${node} has checked the store\nnext: start its broker; if its machine is permanently off: cocoon-net reclaim resume --without ${node}\n`,
    );
  }
  if (names.size > MAX_NOTES)
    terminal.err(`note: ${MAX_NOTES} of ${names.size} unchecked nodes are shown\n`);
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

export async function resumeByHand(
  context: Context,
  command: Command,
  without: string | undefined,
): Promise<void> {
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  if (without !== undefined) {
    await skipCheck(central, without);
    context.terminal.err(`note: nothing waits for ${oneLine(without)} any more\n`);
  }
  await resumeReclaim(central);
  const { reclaim } = await readRules(central);
  await noteUnchecked(context, central);
  const next =
    reclaim === "manual"
      ? "next: reclaim is manual; free a dead node with cocoon-net node forget\n"
      : "";
  context.terminal.err(`done: reclaim is resumed\n${next}`);
}
