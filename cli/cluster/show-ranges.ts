// cocoon-net cluster show: each range with how much of it nodes have, and the settings.

import type { Command } from "commander";
import { formatPrefix } from "#core/address/prefix.ts";
import { type RangeUse, useOfRanges } from "#core/cluster/cluster-ranges.ts";
import { readCluster } from "#cluster/cluster-settings.ts";
import { readBlocks } from "#cluster/registration.ts";
import type { Context } from "#cli/context.ts";
import { showAnswer } from "#cli/output.ts";
import { thresholdsInWords } from "./threshold-text.ts";
import { formatPairs, formatTable } from "#cli/text-table.ts";
import { useBar } from "#cli/use-bar.ts";

export async function showRanges(context: Context, command: Command): Promise<void> {
  const central = await context.store(await context.config(command));
  await using _store = central.store;
  const [{ config }, blocks] = await context.terminal.progress("reading the ranges", () =>
    Promise.all([readCluster(central), readBlocks(central.store, central.keys)]),
  );
  const ranges = useOfRanges(
    config,
    blocks.map(({ prefix }) => prefix),
  );
  const { id, platform, prefixLength, reclaim, thresholds, routes = false } = config;
  const reserved = config.reserved.map(formatPrefix);
  const data = {
    id,
    platform,
    prefixLength,
    reserved,
    routes,
    ipv6Prefix: config.ipv6Prefix,
    reclaim,
    thresholds,
    ranges: ranges.map((use) => ({ ...use, range: formatPrefix(use.range) })),
  };
  await showAnswer(context, command, data, () => {
    const settings = formatPairs([
      ["cluster", id === "" ? "without an id" : id],
      ["platform", platform],
      ["a node gets", `a /${prefixLength}`],
      ["reserved", reserved.length === 0 ? "nothing" : reserved.join(" ")],
      ["routes", routes ? "on" : "off"],
      ...(config.ipv6Prefix === undefined ? [] : [["IPv6 prefix", config.ipv6Prefix] as const]),
      ["reclaim", `${reclaim} (${thresholdsInWords(thresholds)})`],
    ]);
    return `${settings}\n${rangeTable(ranges)}`;
  });
}

const rangeTable = (ranges: readonly RangeUse[]): string =>
  formatTable(
    ["RANGE", "USE", "TAKEN", "BLOCKS"],
    ranges.map(({ range, blocks, taken }) => [
      formatPrefix(range),
      useBar(blocks === 0 ? 1 : taken / blocks),
      String(taken),
      String(blocks),
    ]),
  );
