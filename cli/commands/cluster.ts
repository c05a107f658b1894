// cocoon-net cluster: the ranges that nodes get their blocks from, and the settings that all of them share.

import { Command, Option } from "commander";
import { formatPrefix } from "#core/address/prefix.ts";
import { parseIpv6Prefix } from "#core/address/twin.ts";
import { RECLAIM_MODES, type Thresholds, USUAL_THRESHOLDS } from "#core/cluster/reclaim-rules.ts";
import { BrokerError } from "#core/errors.ts";
import { PLATFORMS } from "#core/platforms.ts";
import { parsePrefixLength, parseSeconds } from "#core/written-values.ts";
import type { Context } from "#cli/context.ts";
import { outputOption } from "#cli/output.ts";
import { USUAL_LENGTH, prefixesOption } from "#cli/prefix-options.ts";
import { addSettings } from "#cli/setting-options.ts";

export function clusterCommand(context: Context): Command {
  const command = new Command("cluster")
    .description("create, show and change a cluster")
    .helpCommand(false)
    .addHelpText(
      "after",
      "\nExamples:\n  cocoon-net cluster init --parent 172.20.0.0/16 --prefix-length 24\n  cocoon-net cluster show",
    );
  for (const make of [initClusterCommand, showClusterCommand, editClusterCommand, importCommand])
    command.addCommand(make(context));
  return command;
}

const withSettings = (command: Command): Command =>
  addSettings(
    command
      .addOption(prefixesOption("parent", "the ranges that nodes get their blocks from"))
      .addOption(
        new Option(
          "--claim <name,...>",
          "add the blocks of these claims to the ranges; each is name or namespace/name (docs/pools.md)",
        ).argParser(claimsOf),
      )
      .addOption(
        new Option("--prefix-length <number>", "the length of a node's block").argParser(lengthOf),
      )
      .addOption(prefixesOption("reserve", "blocks of these ranges that no node gets; '' for none"))
      .addOption(
        new Option("--platform <name>", "where the nodes run; local: in no cloud").choices(
          PLATFORMS,
        ),
      )
      .addOption(
        new Option(
          "--routes <mode>",
          "on: nodes on platform local route each other's blocks; the default of a new local cluster",
        ).choices(["on", "off"]),
      )
      .addOption(
        new Option(
          "--ipv6-prefix <cidr|none>",
          "the IPv6 prefix of all nodes on platform local (docs/ipv6.md)",
        ).argParser(ipv6PrefixOf),
      )
      .addOption(
        new Option(
          "--reclaim <mode>",
          "automatic: free a dead node's addresses once its cloud reports the machine off",
        ).choices(RECLAIM_MODES),
      )
      .addOption(
        new Option(
          "--threshold <name=seconds,...>",
          `waits for a silent node, such as alert=90s: ${Object.keys(USUAL_THRESHOLDS).join(", ")} (docs/reference/node-failure.md)`,
        ).argParser(thresholdsOf),
      )
      .addOption(new Option("--dry-run", "print the plan, change nothing"))
      .addOption(outputOption()),
    "cluster",
  );

function initClusterCommand(context: Context): Command {
  const command = withSettings(
    new Command("init").description("create the cluster in the central store"),
  ).addHelpText(
    "after",
    `\nExamples:\n  cocoon-net cluster init --parent 172.20.0.0/16 --reserve 172.20.0.0/20\n  cocoon-net cluster init --parent 10.64.0.0/14,10.80.0.0/16 --prefix-length 25 --dry-run\n  cocoon-net cluster init --claim vms\n\nWithout --prefix-length each node gets a /${USUAL_LENGTH}.`,
  );
  return command.action(async () => {
    const { initCluster } = await import("#cli/cluster/change-settings.ts");
    await initCluster(context, command);
  });
}

function showClusterCommand(context: Context): Command {
  const command = new Command("show")
    .description("show the cluster's ranges, how full they are, and its settings")
    .addOption(outputOption());
  addSettings(command, "cluster").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net cluster show\n  cocoon-net cluster show --store etcd://10.0.0.2:2379 --output json",
  );
  return command.action(async () => {
    const { showRanges } = await import("#cli/cluster/show-ranges.ts");
    await showRanges(context, command);
  });
}

function editClusterCommand(context: Context): Command {
  const command = withSettings(
    new Command("edit").description("change the cluster's settings; nodes keep their blocks"),
  ).addHelpText(
    "after",
    "\nExamples:\n  cocoon-net cluster edit --parent 172.20.0.0/16,172.21.0.0/16\n  cocoon-net cluster edit --reserve 172.20.0.0/20 --dry-run\n\nA list replaces the previous list. Other settings stay. A range that contains a node's block cannot be removed.",
  );
  return command.action(async () => {
    const { changeSettings } = await import("#cli/cluster/change-settings.ts");
    await changeSettings(context, command);
  });
}

function importCommand(context: Context): Command {
  const command = new Command("import")
    .description("reserve the subnets of existing nodes before they register")
    .argument("<path...>", "the pool.json of each node")
    .addOption(new Option("--dry-run", "list the nodes and what overlaps, change nothing"))
    .addOption(outputOption());
  addSettings(command, "cluster").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net cluster import --dry-run n1.json n2.json\n  cocoon-net cluster import n1.json n2.json\n\nThe files come from the nodes: scp n1:/var/lib/cocoon/net/pool.json n1.json\nNothing is written while any two blocks overlap.",
  );
  return command.action(async (paths: readonly string[]) => {
    const { importFleet } = await import("#cli/cluster/import-fleet.ts");
    await importFleet(context, command, paths);
  });
}

const claimsOf = (text: string, before: readonly string[] | undefined): readonly string[] => [
  ...(before ?? []),
  ...text.split(",").map((name) => (name.includes("/") ? name : `default/${name}`)),
];

/** As config in the store takes it. */
function lengthOf(text: string): number {
  const length = parsePrefixLength(text) ?? 0;
  if (length >= 8 && length <= 30) return length;
  throw new BrokerError("invalid-request", `--prefix-length ${text} is not from 8 to 30`, {
    hint: `a /${USUAL_LENGTH} has 253 addresses for containers and VMs`,
  });
}

/** The settings' check refuses what is no prefix. */
function ipv6PrefixOf(text: string): string {
  const prefix = parseIpv6Prefix(text);
  return typeof prefix === "string" ? text : formatPrefix(prefix);
}

const MAX_SECONDS = 9_999_999;

function thresholdsOf(text: string, before: Partial<Thresholds> = {}): Partial<Thresholds> {
  const named = text.split(",").map((part) => {
    const [, name = "", value = ""] = /^([a-zA-Z]+) *= *(.*)$/.exec(part.trim()) ?? [];
    const seconds = /^\d+$/.test(value) ? Number(value) : (parseSeconds(value) ?? Infinity);
    if (Object.hasOwn(USUAL_THRESHOLDS, name) && seconds <= MAX_SECONDS) return [name, seconds];
    throw new BrokerError(
      "invalid-request",
      `--threshold ${part} is not a known threshold with a duration`,
      {
        hint: `write one or more of ${Object.keys(USUAL_THRESHOLDS).join(", ")}, in seconds or with a unit, for example fence=600,alert=90s,giveUp=5m`,
      },
    );
  });
  return { ...before, ...Object.fromEntries(named) };
}
