// cocoon-net claim and release: a block or an address of a pool, and back.

import { Command, Option } from "commander";
import { BrokerError } from "#core/errors.ts";
import { parsePrefixLength } from "#core/written-values.ts";
import type { Context } from "#cli/context.ts";
import { namespaceOption } from "#cli/namespace-options.ts";
import { outputOption } from "#cli/output.ts";
import { addSettings } from "#cli/setting-options.ts";

export function claimCommand(context: Context): Command {
  const command = new Command("claim")
    .description("allocate an address or a block from a pool")
    .argument("<pool>", "the pool's name")
    .addOption(
      new Option(
        "--length <number>",
        "the prefix length of the block; optional for an address pool",
      )
        .argParser(lengthOf)
        .conflicts("address"),
    )
    .addOption(new Option("--address <ip>", "this address, or this block in CIDR notation"))
    .addOption(new Option("--name <name>", "the claim's name (default: generated)"))
    .addOption(namespaceOption())
    .addOption(outputOption());
  addSettings(command, "claim").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net claim main --length 28 --name shop\n  cocoon-net claim vips --address 10.200.0.10\n  cocoon-net claim main --length 28 -o json | jq -r .status.allocatedCIDR",
  );
  return command.action(async (pool: string) => {
    const { claimBlock } = await import("#cli/pools/claim-block.ts");
    await claimBlock(context, command, pool);
  });
}

export function releaseCommand(context: Context): Command {
  const command = new Command("release")
    .description("delete claims and release their addresses")
    .argument("<claim...>", "the claims' names")
    .addOption(namespaceOption())
    .addOption(new Option("--dry-run", "say what would be released, change nothing"))
    .addOption(outputOption());
  addSettings(command, "release").addHelpText(
    "after",
    "\nExamples:\n  cocoon-net release shop\n  cocoon-net release shop web --namespace prod",
  );
  return command.action(async (names: readonly string[]) => {
    const { releaseClaims } = await import("#cli/pools/delete-objects.ts");
    await releaseClaims(context, command, names);
  });
}

function lengthOf(text: string): number {
  const length = parsePrefixLength(text) ?? 0;
  if (length >= 1 && length <= 128) return length;
  throw new BrokerError("invalid-request", `--length ${text} is not from 1 to 128`, {
    hint: "a /28 has 16 addresses, a /24 has 256",
  });
}
