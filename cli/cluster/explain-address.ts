// cocoon-net why with the central store: which node has an address, and whether that is right.

import type { Command } from "commander";
import { parseIp } from "#core/address/address.ts";
import { formatPrefix } from "#core/address/prefix.ts";
import { BrokerError } from "#core/errors.ts";
import { type FoundAddress, findAddress } from "#cluster/find-address.ts";
import type { Context } from "#cli/context.ts";
import { tellNonsense } from "#cli/nonsense-text.ts";
import { showAnswer } from "#cli/output.ts";
import { formatPairs } from "#cli/text-table.ts";
import { relative } from "#cli/time-text.ts";

export async function explainInCluster(
  context: Context,
  command: Command,
  text: string,
): Promise<void> {
  const ip = parseIp(text);
  if (ip === undefined)
    throw new BrokerError("invalid-request", `${JSON.stringify(text)} is not an IP address`, {
      hint: "give one address, for example 10.88.100.7; to find a name or MAC: cocoon-net leases --cluster <search>",
    });
  // `why` has reported unknown keys already.
  const central = await context.store(await context.config(command, () => undefined));
  await using _store = central.store;
  const { nonsense, ...found } = await context.terminal.progress("asking the store", () =>
    findAddress(central, ip),
  );
  const blocks = found.blocks.map(({ prefix, ...block }) => ({
    ...block,
    subnet: formatPrefix(prefix),
  }));
  await showAnswer(context, command, { ...found, blocks }, () => forPeople(found, context.now()));
  tellNonsense(context.terminal, nonsense);
}

function forPeople(found: Omit<FoundAddress, "nonsense">, now: number): string {
  const { ip, lease, move, blocks, nodes, conflict } = found;
  const time = (text = ""): string | undefined => {
    const at = Date.parse(text);
    return Number.isNaN(at) ? undefined : `${relative(at, now)} (${text})`;
  };
  const pairs: readonly (readonly [string, string | undefined])[] = [
    ["address", ip],
    ["conflict", conflict],
    [
      "block",
      blocks.map(({ prefix, node }) => `${formatPrefix(prefix)} of ${node}`).join(", ") ||
        "in no node's",
    ],
    ["moving", move && `from ${move.from.node} to ${move.to.node}, begun ${time(move.since)}`],
    ["state", lease?.state ?? "free, according to the store"],
    ["node", lease?.node],
    ["name", lease?.name],
    ["owner", lease?.holder],
    ["since", time(lease?.since)],
    ["until", time(lease?.expiry)],
    ["mac", lease?.mac],
    ["vm", lease?.vmID],
    ...nodes.map(({ node, isAlive, record }) => {
      const seen = time(record?.lastSeen);
      const heard = seen === undefined ? "" : `, last write ${seen}`;
      return [`of ${node}`, isAlive ? "alive" : `silent${heard}`] as const;
    }),
  ];
  return formatPairs(
    pairs.flatMap(([name, value]) =>
      value === undefined || value === "" ? [] : [[name, value] as const],
    ),
  );
}
