// cocoon-net nodes: each node with its status, its blocks and what it says of itself.

import type { Command } from "commander";
import { type Prefix, formatPrefix, guestAddresses, isSingle } from "#core/address/prefix.ts";
import { BlockIndex } from "#core/cluster/block-index.ts";
import { isSame } from "#core/cluster/move.ts";
import type { CentralStore } from "#cluster/central-store.ts";
import { ownerOf } from "#cluster/moves/move-record.ts";
import { type KnownMove, readMoves } from "#cluster/moves/read-moves.ts";
import { type SeenNode, lastSeenOf, problemsOfNode, readNodes } from "#cluster/read-nodes.ts";
import type { Context } from "#cli/context.ts";
import { tellNonsense } from "#cli/nonsense-text.ts";
import { showAnswer } from "#cli/output.ts";
import { formatTable, oneLine } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";
import { noteUnchecked } from "./reclaim-state.ts";

export async function listNodes(context: Context, command: Command): Promise<void> {
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  const [{ nodes, nonsense }, moves] = await context.terminal.progress("reading the nodes", () =>
    Promise.all([readNodes(central), readMoves(central)]),
  );
  await showAnswer(
    context,
    command,
    nodes.map((seen) => forPrograms(seen, context.now())),
    (wide) => nodeTable(nodes, wide, context),
  );
  tellNonsense(context.terminal, nonsense);
  await warnOfNoCluster(context, central);
  tellMoves(context, moves, nodes);
  await noteUnchecked(context, central);
}

async function warnOfNoCluster(
  { terminal }: Context,
  { store, keys }: CentralStore,
): Promise<void> {
  const [config] = await store.get([keys.config]);
  if (config !== undefined) return;
  terminal.err(
    `warning: there is no cluster: ${keys.shown(keys.config)} is missing\nnext: correct the prefix in --store, recover a lost store (docs/store.md), or create a cluster with cocoon-net cluster init\n`,
  );
}

/** Told one by one. */
const MAX_MOVES = 10;

function tellMoves(
  { terminal, now }: Context,
  moves: readonly KnownMove[],
  nodes: readonly SeenNode[],
): void {
  const blocks = nodes.flatMap((one) => one.blocks.map((prefix) => ({ ...one, prefix })));
  const index = new BlockIndex(blocks);
  for (const { ip, move } of moves.slice(0, MAX_MOVES)) {
    // The nodes settle a repair themselves, and report a conflict.
    if (move.repair === "taken" || move.repair === "conflict") continue;
    const [holder] = index.around(ip);
    // In a store that was put back, the record may be older than where the address is.
    const isOver = holder !== undefined && !isSame(holder, ownerOf(move));
    const to = isOver ? holder.node : move.to.node;
    const since = relative(Date.parse(move.since), now());
    terminal.err(
      `${ip} is on its way to ${to}, begun ${since}; to finish it: cocoon-net move ${ip} --to ${to}\n`,
    );
  }
  if (moves.length > MAX_MOVES)
    terminal.err(`and ${moves.length - MAX_MOVES} more addresses are moving\n`);
}

const sizeOf = ({ blocks, record }: SeenNode): number =>
  record !== undefined && record.size > 0
    ? record.size
    : blocks.reduce((sum, block) => sum + guestAddresses(block), 0);

const forPrograms = (seen: SeenNode, now: number) => ({
  node: seen.node,
  epoch: seen.epoch,
  status: seen.status,
  subnets: seen.blocks.map(formatPrefix),
  address: seen.address,
  size: sizeOf(seen),
  ...(seen.record === undefined
    ? {}
    : {
        used: seen.record.used,
        lag: seen.record.lag,
        version: seen.record.version,
        lastSeen: lastSeenOf(seen, now),
        fence: seen.record.fence,
        problems: problemsOfNode(seen),
        closed: seen.record.closed,
        eniIDs: seen.record.eniIDs,
      }),
});

function problemText(seen: SeenNode): string {
  const [worst, ...others] = problemsOfNode(seen);
  if (worst === undefined) return "-";
  return oneLine(worst.what) + (others.length === 0 ? "" : ` (and ${others.length} more)`);
}

/** Each address that has moved to the node is a block of its own, and a hundred of them fit on no screen. */
function countedBlocks(blocks: readonly Prefix[]): string {
  const subnets = blocks.filter((block) => !isSingle(block)).map(formatPrefix);
  const moved = blocks.length - subnets.length;
  return [...subnets, ...(moved === 0 ? [] : [`+${moved} moved`])].join(" ");
}

function nodeTable(nodes: readonly SeenNode[], wide: boolean, context: Context): string {
  const now = context.now();
  const isCounted = context.terminal.screen !== undefined && !wide;
  const header = ["NODE", "STATUS", "SUBNET", "USED", "LAG", "VERSION", "SEEN"];
  const hasProblems = nodes.some((seen) => problemsOfNode(seen).length > 0);
  const rows = nodes.map((seen) => {
    const { node, epoch, status, blocks, record } = seen;
    const time = Date.parse(lastSeenOf(seen, now));
    return [
      node,
      status,
      (isCounted ? countedBlocks(blocks) : blocks.map(formatPrefix).join(" ")) || "-",
      record === undefined ? "-" : `${record.used} of ${sizeOf(seen)}`,
      record?.lag === undefined ? "-" : `${record.lag} s`,
      record?.version || "-",
      Number.isNaN(time) ? "-" : relative(time, now),
      ...(wide ? [String(epoch), record?.eniIDs.join(" ") || "-", seen.address ?? "-"] : []),
      ...(hasProblems ? [problemText(seen)] : []),
    ];
  });
  return formatTable(
    [
      ...header,
      ...(wide ? ["EPOCH", "ENIS", "ADDRESS"] : []),
      ...(hasProblems ? ["PROBLEMS"] : []),
    ],
    rows,
  );
}
